package httpapi

import (
	"net/http/httptest"
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestMembersEncodeLikeTheirType(t *testing.T) {
	at := time.Date(2026, 3, 4, 5, 6, 7, 890, time.UTC)
	samples := []any{
		"w1", "a \"<é>\" & \\ \n \xff \u2028", true, uint32(7), at, &at, new(0.001), new(1234.5), []string{"a", "b"},
		map[string]string{"zone": "a", "role": "<db>", "": ""},
	}
	var members []Member
	for field := range reflect.TypeFor[Member]().Fields() { // so that a new field cannot be forgotten
		before := len(members)
		for _, sample := range samples {
			if reflect.TypeOf(sample) == field.Type {
				m := Member{Tags: map[string]string{}}
				reflect.ValueOf(&m).Elem().FieldByIndex(field.Index).Set(reflect.ValueOf(sample))
				members = append(members, m)
			}
		}
		if len(members) == before {
			t.Fatalf("add a sample of the type of %s", field.Name)
		}
	}
	for _, list := range [][]Member{{}, members, slices.Repeat(members, 40)} {
		whole := Members{Node: "n1", At: at, Total: len(list), Members: list}
		got, want := httptest.NewRecorder(), httptest.NewRecorder()
		writeMembers(got, whole, slices.Values(list))
		WriteJSON(want, whole)
		if got.Body.String() != want.Body.String() || !reflect.DeepEqual(got.Header(), want.Header()) {
			t.Fatalf("got  %v %s\nwant %v %s", got.Header(), got.Body, want.Header(), want.Body)
		}
	}
}
