package wait

import "sync"

// Mutex is a lock that may be held during a sleep. Virtual time does not advance while a goroutine waits for a
// sync.Mutex, so such a sleep would never end. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

func (m *Mutex) token() chan struct{} {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}

// Lock, TryLock and Unlock are those of sync.Mutex.
func (m *Mutex) Lock() { m.token() <- struct{}{} }

func (m *Mutex) TryLock() bool {
	select {
	case m.token() <- struct{}{}:
		return true
	default:
		return false
	}
}

func (m *Mutex) Unlock() { <-m.token() }
