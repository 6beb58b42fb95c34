package slice

import (
	"reflect"
	"strconv"
	"testing"
)

func TestResults(t *testing.T) {
	all := []int{3, 2, 3, 4}
	isEven := func(n int) bool { return n%2 == 0 }
	for name, c := range map[string]struct{ got, want any }{
		"map":            {Map(all, strconv.Itoa), []string{"3", "2", "3", "4"}},
		"map of nothing": {Map([]int{}, strconv.Itoa), []string(nil)},
		"where":          {Where(all, isEven), []int{2, 4}},
		"nowhere":        {Where(all[:1], isEven), []int(nil)},
		"without":        {Without(all, []int{2}, []int{4, 5}), []int{3, 3}},
		"without all":    {Without(all, all), []int(nil)},
		"pick":           {Pick(all, func(n int) (string, bool) { return strconv.Itoa(n), isEven(n) }), []string{"2", "4"}},
		"pick nothing":   {Pick(all, func(n int) (int, bool) { return n, false }), []int(nil)},
		"sum":            {Sum(all, func(n int) int64 { return int64(-n) }), int64(-12)},
		"the argument":   {all, []int{3, 2, 3, 4}},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("%s: got %#v, want %#v", name, c.got, c.want)
		}
	}
}

func TestGroupsComeInTheOrderOfTheirFirstElements(t *testing.T) {
	var got [][]int
	for _, group := range Groups([]int{3, 2, 5, 4}, func(n int) int { return n % 2 }) {
		got = append(got, group)
	}
	if want := [][]int{{3, 5}, {2, 4}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
