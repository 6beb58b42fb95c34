package cli

import (
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

func TestValueLines(t *testing.T) {
	var long string
	for _, word := range strings.Fields("alpha bravo charlie delta echo foxtrot golf hotel india juliett kilo lima mike november oscar papa quebec romeo sierra") {
		long += word + ","
	}
	binary, umlauts := "\x00\xff"+long[:50], strings.Repeat("ä", 80)
	for name, c := range map[string]struct{ old, now, want string }{
		"short":    {"1", "2", "- 1|+ 2"},
		"long":     {long, strings.Replace(long, "india", "INDIA!", 1), "@ byte 50 of 119|- ...trot,golf,hotel,india,juliett,kilo,li...|+ ...trot,golf,hotel,INDIA!,juliett,kilo,li..."},
		"two ends": {long, "A" + long + "Z", "@ byte 0 of 119|- alpha,bravo,char...|+ Aalpha,bravo,char...|@ byte 119 of 119|- ...ec,romeo,sierra,|+ ...ec,romeo,sierra,Z"},
		"binary":   {binary + "\x01", binary + "\x02", `@ byte 52 of 53|- ..."trot,golf,hotel,\x01"|+ ..."trot,golf,hotel,\x02"`},
		"runes":    {umlauts, umlauts[:158] + "ö", "@ byte 159 of 160|- ...äääääääää|+ ...ääääääääö"},
		"replaced": {strings.Repeat("a", 9000), "b", "@ byte 0 of 9000|- " + strings.Repeat("a", 528) + "...|+ b|@ more has changed; -o json has the whole values"},
		"the same": {long, long, ""},
	} {
		got := valueLines(&mvccpb.KeyValue{Value: []byte(c.old)}, &mvccpb.KeyValue{Value: []byte(c.now)})
		if got = strings.ReplaceAll(strings.TrimSpace(got), "\n       ", "|"); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}
