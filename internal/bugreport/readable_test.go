package bugreport

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/quorate/quorate/internal/plan"
)

// populate gives every list and pointer an element and every ID a value, so that JSON leaves none out.
func populate(v reflect.Value) {
	if !v.CanSet() {
		return
	}
	switch v.Kind() {
	case reflect.Uint64:
		v.SetUint(1)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		populate(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		populate(v.Index(0))
	case reflect.Struct:
		for i := range v.NumField() {
			populate(v.Field(i))
		}
	}
}

// An ID is text in JSON. If its field is not listed, the whole journal entry becomes unreadable.
func TestRedactedObservationStaysReadable(t *testing.T) {
	var o plan.Observation
	populate(reflect.ValueOf(&o).Elem())
	raw, err := new(Redactor).JSON(o)
	if err == nil {
		err = json.Unmarshal(raw, new(plan.Observation))
	}
	if err != nil {
		t.Errorf("list the field in ownFields: %v\n%s", err, raw)
	}
}
