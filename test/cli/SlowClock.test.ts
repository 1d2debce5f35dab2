import { expect, it } from "@effect/vitest"
import { Clock, Effect, Stream } from "effect"
import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { fill } from "synod/cli/internal/actors/fill"
import { restore } from "synod/cli/internal/admin/restore"
import { refuseSlowStart } from "synod/cli/internal/admin/slowClock"
import { backupOf } from "synod/server/backupFormat"
import { journal, writeIdentity } from "synod/services/key-value/internal/identityFile"
import { temporary } from "../storage/support.js"

it.effect("a restore is refused before it writes if the clock is behind the backup", () =>
  Effect.gen(function*() {
    const summary = { partitions: 0, manifest: { takenAt: 3_600_000, services: [] } }
    const { message } = yield* Effect.flip(fill({ store: { _tag: "Postgres" } }, Stream.empty, summary))
    expect(message).toContain("clock of this machine is behind the backup")
  }))

it.live("so is that of a key-value server, whose revisions follow the clock after an earlier restore", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    const revision = 1_000 * ((yield* Clock.currentTimeMillis) + 3_600_000 - Date.UTC(2025, 0, 1))
    const pieces = backupOf({ entries: [], leases: [], revision }, { cluster: "old", node: "a", keys: 0 })
    writeFileSync(`${folder}/backup`, Buffer.concat([...pieces]))
    const options = { algorithm: "raft", store: "memory", cluster: "new", node: "a", nodes: ["a"], json: true }
    const { message } = yield* Effect.flip(restore(`${folder}/backup`, { ...options, data: `${folder}/data` }))
    expect(message).toContain("clock of this machine is behind the backup")
    expect(existsSync(`${folder}/data`)).toBe(false)
  }))

it.effect("a restored member starts with such a clock only after its revisions have jumped", () =>
  Effect.gen(function*() {
    const data = yield* temporary
    const backup = { sha256: "", revision: 5, members: ["a"] }
    mkdirSync(`${data}/${journal}`)
    yield* writeIdentity(data, { backup })
    expect((yield* Effect.flip(refuseSlowStart(data))).message).toContain("behind the backup")
    yield* writeIdentity(data, { backup: { ...backup, skippedTo: 1e13 } })
    yield* refuseSlowStart(data)
  }))
