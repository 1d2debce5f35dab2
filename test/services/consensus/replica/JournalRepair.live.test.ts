import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { inSoak } from "../../../scale.js"
import { temporary } from "../../../storage/support.js"
import { cluster, memoryGrounds, quiet } from "../../support.js"

it.live.each([["Raft", Raft.layer] as const, ...inSoak(["Multi-Paxos", MultiPaxos.layer] as const)])(
  "an idle member replaces its damaged journal, and starts from the new one: %s",
  ([, algorithm]) =>
    quiet(Effect.gen(function*() {
      const folder = yield* temporary
      const storage = Storage.layerFile({ directory: (node) => `${folder}/${node}`, segmentBytes: 65_536 })
      const nodes = yield* cluster({ scrubMillis: 200, timeout: "1 minute" }, memoryGrounds({}, storage), algorithm)
      yield* nodes.stores.a.put("k", "1")
      const node = yield* nodes.follower
      const file = `${folder}/${node}/journal-key-value/segment-0000000000000001.log`
      fs.writeFileSync(file, new Uint8Array(128), { flag: "r+" })
      while (fs.existsSync(file)) yield* Effect.sleep(50)
      yield* Effect.andThen(nodes.stop(node), nodes.restart(node))
      expect(yield* nodes.stores[node].get("k")).toMatchObject({ value: "1" })
    }))
)
