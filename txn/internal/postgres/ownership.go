package postgres

import (
	"context"

	"paxoscommit/txn/internal/rm"
)

// takeOwnerSQL takes the role that owns the catalog, or else the schema, if the user may. That role
// may lack the privilege for the user's tablespace.
const takeOwnerSQL = `do $$ begin
	perform set_config('role', rolname, true), set_config('default_tablespace', '', true)
	from pg_namespace n left join pg_class on relnamespace = n.oid and relname = 'clusters'
		join pg_roles r on r.oid = coalesce(relowner, nspowner)
	where nspname = 'paxoscommit' and rolname <> current_user
		and has_schema_privilege(r.oid, n.oid, 'create') and pg_has_role(session_user, r.oid,
			case when current_setting('server_version_num')::int < 160000 then 'member' else 'set' end);
end $$; `

// shareTablesSQL grants the transaction's new tables to the roles that may write the catalog.
// Without an older catalog, those are the roles that could have created it. It returns a row if
// the schema is new too, and so shows no such role.
const shareTablesSQL = `; do $$ declare g record; begin
	for g in select t.oid::regclass as name, grantee from pg_namespace n
		join pg_class t on t.relnamespace = n.oid and t.relkind = 'r'
		left join pg_class c on c.relnamespace = n.oid and c.relname = 'clusters',
		aclexplode(coalesce(nspacl, acldefault('n', nspowner))
			|| coalesce(c.relacl, acldefault('r', c.relowner)))
		where nspname = 'paxoscommit' and t.xmin = pg_current_xact_id()::xid
			and (privilege_type = 'INSERT'
				or privilege_type = 'CREATE' and coalesce(c.xmin, t.xmin) = t.xmin)
	loop
		execute format('grant select, insert, update, delete on %s to %s', g.name,
			case g.grantee when 0 then 'public' else g.grantee::regrole::text end);
	end loop;
end $$;
select 1 from pg_namespace where nspname = 'paxoscommit' and xmin = pg_current_xact_id()::xid`

// forServices returns DDL whose tables the services can use, for one transaction. Those that a
// command creates would otherwise belong to the operator alone (mutants command-owns-tables and
// command-grants-nothing). A service keeps its own role, on which its default privileges depend.
func forServices(ctx context.Context, ddl string) string {
	if !rm.OnlyRecovers(ctx) {
		return ddl
	}
	return takeOwnerSQL + ddl + shareTablesSQL
}

// reportNewSchema takes the result of the statements of forServices, once they have committed.
func (p *Manager) reportNewSchema(ctx context.Context, created queryResult) {
	if c := rm.CommandOf(ctx); c != nil && len(created.rows) > 0 {
		c.OnNewSchema(p.Num)
	}
}
