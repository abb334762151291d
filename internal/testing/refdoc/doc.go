// Package refdoc keeps documents equal to the code that they tell of; it is for tests.
package refdoc
