package transporttest

import (
	"fmt"
	"math/rand/v2"
)

// Host returns a random loopback address, so that other programs do not compete for its ports. Only Linux routes all of
// 127.0.0.0/8.
func Host() string {
	return fmt.Sprintf("127.%d.%d.%d", 64+rand.IntN(128), rand.IntN(256), 1+rand.IntN(254))
}
