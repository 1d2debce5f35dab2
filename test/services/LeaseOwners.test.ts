/** The owner of a lease, in commands, states and backups. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { decodeSync, encodeSync } from "synod/network/Codec"
import { ledgerOf } from "synod/protocols/key-value/Entries"
import type { Command } from "synod/protocols/key-value/KeyValue"
import { apply, initial } from "synod/protocols/key-value/KeyValue"
import { readLine } from "synod/server/backupFormat"
import { grantTo } from "synod/services/internal/key-value/leases"
import { definition } from "synod/services/internal/key-value/machine"
import { snapshotOf } from "synod/services/internal/key-value/snapshot"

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

  it.effect("enters the log only if every member can read it", () =>
    Effect.gen(function*() {
      for (const [protocol, owner] of [[undefined, undefined], [4, undefined], [5, "shop"]] as const) {
        let store = initial
        const replica = {
          status: Effect.succeed({ node: "a", members: [{ node: "a" }, { node: "b", protocol }] }),
          propose: (command: Command) =>
            Effect.sync(() => {
              const [next, result] = apply(store, command)
              store = next
              return result
            })
        }
        yield* grantTo(replica as unknown as Parameters<typeof grantTo>[0], "shop", 9)
        assert.strictEqual(ledgerOf(store)?.leases.get("1")?.owner, owner)
      }
    }))
})
