package spindisk

import "time"

// The timing of a disk with 7,200 revolutions a minute.
const (
	seekTime       = 6 * time.Millisecond // also that of a flush
	BytesPerSecond = 180e6                // of a sequential transfer
	trackBytes     = 1 << 20              // a request this close to the last one needs no seek
)

// Counts is the work that a disk has done.
type Counts struct {
	Seeks, Flushes int64
	Read, Written  int64 // bytes
}

// Since returns the work that was done after earlier.
func (c Counts) Since(earlier Counts) Counts {
	return Counts{c.Seeks - earlier.Seeks, c.Flushes - earlier.Flushes, c.Read - earlier.Read, c.Written - earlier.Written}
}

// Busy returns the time that the disk needs for the work.
func (c Counts) Busy() time.Duration {
	return time.Duration(c.Seeks+c.Flushes)*seekTime + time.Duration(float64(c.Read+c.Written)/BytesPerSecond*float64(time.Second))
}

// drive counts the work of a disk that serves requests in the order of their arrival.
type drive struct {
	Counts
	position int64 // where the last transfer ended
}

func (d *drive) read(offset, length int64) {
	d.move(offset, length)
	d.Read += length
}

func (d *drive) write(offset, length int64) {
	d.move(offset, length)
	d.Written += length
}

func (d *drive) move(offset, length int64) {
	if max(offset-d.position, d.position-offset) > trackBytes {
		d.Seeks++
	}
	d.position = offset + length
}
