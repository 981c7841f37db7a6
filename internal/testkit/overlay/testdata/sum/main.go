package main

const label = "sum"

func sum[T ~int](_ string, terms ...T) (total T) {
	defer func() { total *= 10 }()
	total, rest := terms[0], terms[1:]
	for _, term := range rest {
		total += term
	}
	return
}

func main() { print(label, " ", sum("", 5, 3)) }
