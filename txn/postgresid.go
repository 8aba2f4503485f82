package txn

import (
	"context"
	"fmt"
	"strconv"
)

// The two tables of identity.go in a PostgreSQL. The lock is for services that start at the same
// time with a new database. The commit is local, so that Open does not wait for a standby that is
// away. If a failover loses these rows, services write them again.
//
// It reads pg_namespace, because to_regnamespace may answer from a cache older than the lock.
const pgTables = `do $$ begin
	set local synchronous_commit = local;
	perform pg_advisory_xact_lock(5710293846);
	if not exists (select from pg_namespace where nspname = 'paxoscommit') then
		create schema paxoscommit;
	end if;
	if to_regclass('paxoscommit.clusters') is null then
		create table if not exists paxoscommit.identity
			(one int primary key check (one = 1), name text not null, bits text not null);
		create table paxoscommit.clusters
			(cluster text, mark text, number int not null, servers text not null,
			since timestamptz not null default now(), primary key (cluster, mark));
		` + pgRefuseIfPublished + `
	end if;
end $$`

// pgRefuseIfPublished undoes the creation of tables that a publication would include. Subscribers
// lack them, so our first row would stop all logical replication (mutant pg-creates-published).
const pgRefuseIfPublished = `if exists (select from pg_publication where puballtables) then
	raise using errcode = 'PXC01', message = format('publication %I is FOR ALL TABLES, so new ' ||
		'tables in schema paxoscommit would stop its subscribers: run txn/schema/postgresql.sql on ' ||
		'each subscriber (without its grants), then here, then ALTER SUBSCRIPTION ... REFRESH ' ||
		'PUBLICATION on each subscriber. See docs/transactions/recovery.md',
		(select min(pubname::text) from pg_publication where puballtables));
	end if;`

// registryColumns begins the query that reads a registry, in PostgreSQL and in MariaDB.
const registryColumns = `select coalesce(i.name, ''), coalesce(i.bits, ''), coalesce(c.mark, ''),
		coalesce(c.number, 0), coalesce(c.servers, '')
	from (select 1 as one) x left join paxoscommit.identity i on i.one = x.one
	left join paxoscommit.clusters c on c.cluster = `

func (p *postgres) register(
	ctx context.Context, cluster string, change func(*registry) error,
) (err error) {
	var r registry
	err = p.spare(ctx, func(s pgSession) error {
		r, err = pgLoad(ctx, s, cluster, change)
		return err
	})
	if isCode(err, "42P01") || err == nil && r.write {
		err = p.write(ctx, func(s pgSession) error {
			_, err := s.ask(ctx, pgTables)
			if err == nil {
				r, err = pgLoad(ctx, s, cluster, change)
			}
			if err == nil {
				_, err = s.ask(ctx, fmt.Sprintf("insert into paxoscommit.identity values (1, %s, %s) "+
					"on conflict do nothing", quoted(r.name), quoted(r.bits)))
			}
			if err == nil && r.use.number > 0 {
				_, err = s.ask(ctx, fmt.Sprintf("insert into paxoscommit.clusters values (%s, %s, %d, %s) "+
					"on conflict (cluster, mark) do update set servers = excluded.servers",
					quoted(cluster), quoted(r.use.mark), r.use.number, quoted(r.use.servers)))
			}
			return err
		})
	}
	if isCode(err, "42501") {
		return p.mayNot(ctx, err)
	}
	if err == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.bits = r.bits
	}
	return err
}

// pgLoad reads the tables, and calls change.
func pgLoad(
	ctx context.Context, s pgSession, cluster string, change func(*registry) error,
) (r registry, err error) {
	a, err := s.ask(ctx, registryColumns+quoted(cluster)+" order by c.since, c.mark")
	if err != nil {
		return r, err
	}
	for _, row := range a.rows {
		r.name, r.bits = row[0], row[1]
		number, err := strconv.Atoi(row[3])
		if err != nil {
			return r, err
		}
		r.add(use{row[2], number, row[4]})
	}
	return r, change(&r)
}

// mayNot returns an error that names the missing right. If there is no schema yet, the service can
// do without it. If there is one, the service must be able to read it, because it could otherwise
// finish what another cluster has prepared.
func (p *postgres) mayNot(ctx context.Context, err error) error {
	a, late := p.askSpare(ctx, "select to_regnamespace('paxoscommit') is null, "+
		"quote_ident(session_user)")
	if late != nil {
		return late
	}
	user := a.row()[1]
	if a.row()[0] == "t" {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.bits = ""
		return &unregisteredError{"create schema paxoscommit authorization " + user}
	}
	return fmt.Errorf("%w: have an administrator run once: grant usage, create on schema paxoscommit "+
		"to %s; grant select, insert, update, delete on all tables in schema paxoscommit to %[2]s",
		err, user)
}
