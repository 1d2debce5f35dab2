// Writes the data that nodes.mjs opens into the folder `data`. scripts/release-nodes.mjs runs it.
import { Effect, Redacted, Stream } from "effect"
import { execFileSync } from "node:child_process"
import { cpSync, mkdirSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import * as Synod from "synod/durable"
import * as Postgres from "../../../benchmarks/suites/commit/postgres.js"
import { applicationOf, members, named, orders } from "./nodeTypes.mjs"
import { peersOf } from "./support.mjs"

const { DurableActors } = Synod

/* oxlint-disable no-restricted-properties -- in 2020, a reminder of the next day is overdue for every reader */
const [now, offset] = [Date.now, Date.UTC(2020, 0, 1) - Date.now()]
Date.now = () => now() + offset

/** Fills a store through nodes with these settings, and calls `whileRunning` at the end. Returns the keys of the jobs. */
const fill = async (settings, whileRunning = () => {}) => {
  const jobKeys = {}
  const onCharge = (order, key) => Effect.zipRight(Effect.sync(() => jobKeys[order] = key), Effect.never)
  const { add, fragile, ledger, place, start } = applicationOf(Synod, { isBroken: true, onCharge })
  for (const [round, [id, amounts]] of Object.entries(orders).entries()) {
    const nodes = settings.map(start)
    await Promise.all(nodes.map(({ run }) => run(DurableActors.ready)))
    await nodes[0].run(Effect.gen(function*() {
      // the sends to a paused actor stay in the store
      yield* DurableActors.pause(yield* ledger)
      for (const cents of amounts) yield* add(id, cents, `line ${cents}`)
      yield* place(id)
      yield* fragile(id)
      while (jobKeys[id] === undefined || (yield* Stream.runCount(DurableActors.deadLetters)) <= round) {
        yield* Effect.sleep(100)
      }
    }))
    await Effect.runPromise(Effect.sleep(1_000))
    if (id === "late") whileRunning()
    await Promise.all(nodes.map(({ stop }) => stop()))
  }
  return { jobKeys }
}

/** Leaves out the lock files, which name a process of this machine. */
const crashed = (name) => () =>
  cpSync(name, join("data", name), { recursive: true, filter: (path) => !/^LOCK|-lock$/.test(basename(path)) })

const onRaft = async () => {
  const peers = await peersOf(members)
  return fill(members.map((id) => ({ ...named, id, peers, data: join("raft", id) })), crashed("raft"))
}

/** The host stops in order, and removes its address. Otherwise a reader would connect to whoever has that port by then. */
const onPostgres = async () => {
  const { host, port, stop, username } = await Postgres.start()
  try {
    const url = `postgres://${username}@${host}:${port}/postgres`
    const written = await fill([{ ...named, id: "writer", postgresUrl: Redacted.make(url), listen: "127.0.0.1:0" }])
    const dump = execFileSync(join(Postgres.binaries(), "pg_dump"), ["--no-owner", url], { encoding: "utf8" })
    // older versions of psql do not know these lines
    writeFileSync(join("data", "postgres.sql"), dump.replaceAll(/^\\(un)?restrict .*\n/gm, ""))
    return written
  } finally {
    stop()
  }
}

mkdirSync("data")
const expected = {
  single: await fill([{ data: "single" }], crashed("single")),
  raft: await onRaft(),
  postgres: await onPostgres()
}
writeFileSync(join("data", "expected.json"), JSON.stringify(expected))
