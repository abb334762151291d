// Package clitest checks what all commands of both programs have in common.
package clitest
