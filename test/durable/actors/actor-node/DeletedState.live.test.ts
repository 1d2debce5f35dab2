/** Another program deletes or replaces the file of a state while its node runs. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { copyFileSync, renameSync, rmSync } from "node:fs"
import { ActorNode, DurableActors } from "synod/durable"
import { openLmdb } from "synod/services/consensus/internal/replica/disk/lmdb/map"
import { temporary } from "../../../storage/support.js"
import { folder } from "./live.js"
import { add, Counter } from "./support.js"
import { countWith, withVariables } from "./written.js"

it.live("a replaced file never counts as synced, so no snapshot relies on it", () =>
  Effect.gen(function*() {
    const state = yield* temporary
    const map = yield* openLmdb(state)
    copyFileSync(`${state}/data.mdb`, `${state}/copy`)
    map.write(() => map.set("ann", "100"))
    yield* map.flush
    renameSync(`${state}/copy`, `${state}/data.mdb`)
    expect((yield* Effect.flip(map.flush)).message).toContain("deleted or replaced")
  }))

it("a node whose state is deleted stops, and its journal still has each confirmed step", async () => {
  const data = folder()
  let confirmed = 0
  const count = Effect.map(add(), (value) => void (confirmed = value))
  const program = Effect.gen(function*() {
    yield* count
    rmSync(`${data}/journal-actor-store/state/0/data.mdb`)
    yield* Effect.forkChild(Effect.ignore(Effect.forever(Effect.delay(count, 100))))
    return yield* Effect.repeat(Effect.delay(DurableActors.health, 50), { until: ({ isLive }) => !isLive })
  })
  const node = ActorNode.layer([Counter], { data, partitions: 1, timeout: "1 minute", handoverTimeout: 100 })
  const { result } = await withVariables({}, Effect.provide(Effect.timeout(program, 40_000), node))
  expect(result).toMatchObject({ problems: [expect.stringMatching(/data\.mdb.*deleted or replaced/)] })
  expect((await countWith({}, { data })).result).toBeGreaterThan(confirmed)
}, 90_000)
