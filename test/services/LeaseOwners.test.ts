/** The owner of a lease, in commands, states and backups. */
import { assert, describe, it } from "@effect/vitest"
import { decodeSync, encodeSync } from "synod/network/Codec"
import { ledgerOf } from "synod/protocols/key-value/Entries"
import type { Command } from "synod/protocols/key-value/KeyValue"
import { apply, initial } from "synod/protocols/key-value/KeyValue"
import { readLine } from "synod/server/backupFormat"
import { definition } from "synod/services/key-value/internal/machine"
import { snapshotOf } from "synod/services/key-value/internal/snapshot"

describe("the owner of a lease", () => {
  it.each([undefined, "shop", "ü".repeat(300)])("is kept by the log, a snapshot and a backup: %#", (owner) => {
    const command: Command = { _tag: "Lease", key: "", request: { _tag: "Grant", ttl: 255, ...owner && { owner } } }
    const [store] = apply(initial, decodeSync(definition.command, encodeSync(definition.command, command)))
    const restored = decodeSync(definition.state, encodeSync(definition.state, store))
    assert.strictEqual(ledgerOf(restored)?.leases.get("1")?.owner, owner)
    const [line] = snapshotOf(restored, 1).leases
    assert.deepEqual(readLine(JSON.stringify(line)), {
      _tag: "Lease",
      lease: { lease: 1, ttl: 255, ...owner && { owner } }
    })
  })
})
