package oracle

import (
	"reflect"
	"testing"

	"heartbeat/simulator/scenario"
)

func TestEveryExpectationHasAMeasure(t *testing.T) {
	for i := range reflect.TypeFor[scenario.Expectation]().NumField() {
		var e scenario.Expectation
		if field := reflect.ValueOf(&e).Elem().Field(i); field.Kind() == reflect.Bool {
			field.SetBool(true)
		} else {
			field.Set(reflect.New(field.Type().Elem()))
		}
		if MeasureOf(&e) == "" {
			t.Errorf("a headline cannot name %s", reflect.TypeOf(e).Field(i).Name)
		}
	}
}
