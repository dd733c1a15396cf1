package lifecycle

import (
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// footprint adds up the memory that a closed node refers to, by the package of the type that holds it. The heap of a
// process cannot tell that, because the virtual network keeps every node that has ever run.
type footprint struct {
	seen  map[unsafe.Pointer]bool
	bytes map[string]int
}

func footprintOf(node any) (total int, byPackage map[string]int) {
	f := footprint{map[unsafe.Pointer]bool{}, map[string]int{}}
	f.walk(reflect.ValueOf(node), "")
	for _, n := range f.bytes {
		total += n
	}
	return total, f.bytes
}

func (f footprint) add(p unsafe.Pointer, size int, owner string) (isNew bool) {
	if isNew = p != nil && !f.seen[p]; isNew {
		f.seen[p] = true
		f.bytes[owner] += size
	}
	return isNew
}

func (f footprint) walk(v reflect.Value, owner string) {
	t := v.Type()
	switch pkg := t.PkgPath(); {
	case strings.HasPrefix(pkg, "heartbeat/simulator"), slices.Contains([]string{"context", "time", "sync", "unique"}, pkg):
		return
	case pkg == "sync/atomic" && strings.HasPrefix(t.Name(), "Pointer["):
		f.walk(reflect.NewAt(t.Field(0).Type.Elem().Elem(), v.FieldByName("v").UnsafePointer()), owner)
		return
	case t.Kind() == reflect.Struct && strings.HasPrefix(pkg, "heartbeat"):
		owner = pkg
	}
	switch v.Kind() {
	case reflect.Pointer:
		if f.add(v.UnsafePointer(), int(t.Elem().Size()), owner) {
			f.walk(v.Elem(), owner)
		}
	case reflect.Interface:
		if !v.IsNil() {
			f.walk(v.Elem(), owner)
		}
	case reflect.String:
		f.add(v.UnsafePointer(), v.Len(), owner)
	case reflect.Chan:
		f.add(v.UnsafePointer(), v.Cap()*int(t.Elem().Size()), owner)
	case reflect.Struct:
		for _, field := range v.Fields() {
			f.walk(field, owner)
		}
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Array || f.add(v.UnsafePointer(), v.Cap()*int(t.Elem().Size()), owner) {
			for i := range v.Len() {
				f.walk(v.Index(i), owner)
			}
		}
	case reflect.Map:
		if f.add(v.UnsafePointer(), v.Len()*int(t.Key().Size()+t.Elem().Size()), owner) {
			for i := v.MapRange(); i.Next(); {
				f.walk(i.Key(), owner)
				f.walk(i.Value(), owner)
			}
		}
	}
}
