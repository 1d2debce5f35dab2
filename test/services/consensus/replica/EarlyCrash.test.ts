import { Effect } from "effect"
import { Host } from "synod/services/consensus/internal/replica/host"
import { expect, it } from "vitest"

it("a node crashes for the first defect of the steps that it took while it started", () => {
  const [host, crashes] = [new Host({}), []]
  for (const defect of ["first", "second"]) host.crashNode(defect)
  host.runs({ crash: (defect) => Effect.sync(() => crashes.push(defect)) }, 0)
  expect(crashes).toEqual(["first"])
})
