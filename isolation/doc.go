// Package isolation tests which transaction isolation level a database really provides.
//
//	func TestOrdersAreSafe(t *testing.T) {
//		db, err := sql.Open("pgx", os.Getenv("DATABASE_URL"))
//		require.NoError(t, err)
//		isolation.Check(t, db, sql.LevelRepeatableRead)
//	}
//
// It is a black-box test in the style of Elle. [Check] runs random transactions on its own table,
// records their reads and writes, and has package checker/history look for Adya's anomalies. The
// package imports no driver. The guide is docs/testing/isolation.md.
package isolation
