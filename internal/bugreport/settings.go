package bugreport

import (
	"fmt"
	"reflect"
	"strings"
)

// Settings are what an agent runs with, secrets included.
type Settings struct {
	Values   map[string]any // by configuration key
	Environ  []string
	Password string // of the etcd user
}

// redact returns the settings as a report shows them, and a Redactor that erases the omitted
// values from other text. Of the environment, only etcd's own variables are shown.
func (s Settings) redact() (map[string]any, *Redactor) {
	r := &Redactor{}
	r.erase(s.Password)
	var variables []string
	for _, entry := range s.Environ {
		name, value, _ := strings.Cut(entry, "=")
		if secretName.MatchString(name) {
			r.erase(value)
		}
		if flag, ok := strings.CutPrefix(name, "ETCD_"); ok {
			variables = append(variables, "--"+strings.ToLower(strings.ReplaceAll(flag, "_", "-"))+"="+value)
		}
	}
	shown := map[string]any{"etcd-environment": r.flags(variables, r.erase)}
	for key, value := range s.Values {
		shown[key] = r.setting(key, reflect.ValueOf(value))
	}
	return shown, r
}

func (r *Redactor) setting(key string, v reflect.Value) any {
	switch v.Kind() {
	case reflect.Bool, reflect.Int, reflect.Int64, reflect.Float64:
		if s, ok := v.Interface().(fmt.Stringer); ok {
			return s.String()
		}
		return v.Interface()
	case reflect.String:
		if textSettings[key] || v.Len() == 0 {
			cleanURLs(v.String(), r.erase)
			return r.Text(v.String())
		}
	case reflect.Slice:
		all := make([]string, v.Len())
		for i := range all {
			all[i] = fmt.Sprint(v.Index(i))
		}
		if key == "etcd-flags" {
			return r.flags(all, r.erase)
		}
		for i := range all {
			all[i] = fmt.Sprint(r.setting(key, v.Index(i)))
		}
		return all
	}
	return omitted
}
