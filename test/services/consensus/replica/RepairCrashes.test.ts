import { expect, it } from "vitest"
import { StateDamaged } from "../../../../src/services/consensus/internal/replica/disk/damage.js"
import { Repair } from "../../../../src/services/consensus/internal/replica/repair/Repair.js"
import { StorageFailed } from "../../../../src/storage/StorageError.js"

it("a sync that fails because of damage restarts the node once, and does not stop it", () => {
  const crashes: Array<{ readonly _tag: string }> = []
  const host = {
    protocolState: () => ({ machine: {} }),
    members: () => [{ node: "a" }, { node: "b" }],
    crashNode: (defect: never) => crashes.push(defect)
  }
  const port = { node: "a", statusLog: { alarm: () => {} }, now: () => 0 }
  const repair = new Repair({ isSelfChecking: true } as never, {} as never, host as never, port as never)
  const cause = new StateDamaged({ file: "data.mdb", offset: 0, detail: "a row does not match its checksum" })
  repair.crash(cause)
  repair.crash(new StorageFailed({ operation: "the sync", file: cause.file, code: "EIO", cause }))
  expect(crashes.map(({ _tag }) => _tag)).toEqual(["RepairRestart"])
})
