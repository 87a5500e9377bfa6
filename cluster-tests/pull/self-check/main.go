// Self-check is the init of a guest that knows what each page of its memory and its disk must contain. For each line on
// its console, it verifies all pages, changes some, and prints the number of the round.
package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand"
	"os"
	"syscall"
)

const (
	pageSize = 4096
	pages    = 2048
	changes  = 40
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// aligned returns memory that is suitable for direct I/O.
func aligned() []byte {
	return must(syscall.Mmap(-1, 0, pages*pageSize, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE))
}

func page(data []byte, number int) []byte {
	return data[number*pageSize:][:pageSize]
}

// fill writes the page that a seed stands for. The seed 0 gives zeros.
func fill(page []byte, seed uint64) {
	for at := 0; at < pageSize; at += 8 {
		seed *= 6364136223846793005
		binary.LittleEndian.PutUint64(page[at:], seed)
	}
}

type seeds [pages]uint64

// change gives a page new content, which is zeros one time in four.
func (s *seeds) change(data []byte, number int) []byte {
	s[number] = rand.Uint64() * uint64(rand.Intn(4))
	fill(page(data, number), s[number])
	return page(data, number)
}

func (s *seeds) verify(name string, data []byte) {
	expected := make([]byte, pageSize)
	for number, seed := range s {
		fill(expected, seed)
		if !bytes.Equal(page(data, number), expected) {
			fmt.Printf("self-check: page %d of the %s is wrong\n", number, name)
			os.Exit(1)
		}
	}
}

func main() {
	if err := syscall.Mount("devtmpfs", "/dev", "devtmpfs", 0, ""); err != nil {
		panic(err)
	}
	// The page cache is part of the saved memory, and would hide a wrong disk.
	disk := must(os.OpenFile("/dev/vdb", os.O_RDWR|syscall.O_DIRECT, 0))
	memory, buffer := aligned(), aligned()
	var ofMemory, ofDisk seeds
	for number := 0; number < pages; number++ {
		ofMemory.change(memory, number)
		ofDisk.change(buffer, number)
	}
	must(disk.WriteAt(buffer, 0))
	fmt.Println("self-check: ready")

	console := bufio.NewScanner(os.Stdin)
	for round := 1; console.Scan(); round++ {
		ofMemory.verify("memory", memory)
		must(disk.ReadAt(buffer, 0))
		ofDisk.verify("disk", buffer)
		for i := 0; i < changes; i++ {
			ofMemory.change(memory, rand.Intn(pages))
			number := rand.Intn(pages)
			must(disk.WriteAt(ofDisk.change(buffer, number), int64(number*pageSize)))
		}
		fmt.Printf("self-check: round %d is right\n", round)
	}
}
