package simtime

// Shorten minimizes a failing list by delta debugging. The result is 1-minimal: fails is true for
// it, and false without any one of its items.
func Shorten[T any](items []T, fails func(some []T) bool) []T {
	for size := (len(items) + 1) / 2; size > 0; {
		shorter := false
		for i := 0; i < len(items); {
			end := min(i+size, len(items))
			less := append(append([]T{}, items[:i]...), items[end:]...)
			if fails(less) {
				items, shorter = less, true
			} else {
				i = end
			}
		}
		if size == 1 && !shorter {
			break
		}
		size = max(1, min(size/2, len(items)))
	}
	return items
}
