package output

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnnouncePrintsOnlyForLongWork(t *testing.T) {
	for work, want := range map[time.Duration]string{time.Millisecond: "", time.Minute: "100%\n"} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			done := Announce(&out, "100%")
			time.Sleep(work)
			done()
			require.Equal(t, want, out.String())
		})
	}
}
