/**
 * Three replicas on real sockets and disks, whose Schemas differ while they are upgraded one by one, and rolled back.
 */
import { describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import * as Storage from "synod/storage/Storage"
import { freePort, tcp } from "../../../../network/support.js"
import { inSoak } from "../../../../scale.js"
import { id, quiet } from "../../../support.js"
import { changeOneByOne, cluster } from "./upgrades.js"

const folder = Effect.acquireRelease(
  Effect.sync(() => fs.mkdtempSync(path.join(os.tmpdir(), "synod-upgrade-"))),
  (directory) => Effect.sync(() => fs.rmSync(directory, { recursive: true, force: true }))
)

describe.each(["Raft", ...inSoak("Multi-Paxos" as const)] as const)(
  "replicas over %s and TCP that are upgraded one by one",
  (algorithm) => {
    it.live("understand each other at each step, and when they are rolled back", () =>
      quiet(Effect.gen(function*() {
        const directory = yield* folder
        const ports = { a: yield* freePort, b: yield* freePort, c: yield* freePort }
        const groundOf = (node: string) =>
          Layer.merge(tcp(id(node), ports), Storage.layerFile({ directory: path.join(directory, node) }))
        yield* changeOneByOne(yield* cluster(algorithm, groundOf, { snapshotEvery: 20 }))
      })))
  }
)
