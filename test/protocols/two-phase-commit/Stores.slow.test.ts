import * as Checker from "synod/lab/checker/Checker"
import { expect, it } from "vitest"
import * as Catalog from "../../models/Catalog.js"
import { inSoak } from "../../scale.js"

it.each([
  {},
  { participants: 2, crashes: 0, disks: 1, late: 0 },
  ...inSoak({ crashes: 1, disks: 1 }, { participants: 2, stores: "shared", failing: "last", late: 0 })
])("law: late calls and lost disks split no commit: %j", (parameters) => {
  const verdicts = Catalog.build(
    Catalog.find("commit-stores")!,
    { parameters },
    { actions: (model) => Checker.check(model).properties.map(({ verdict }) => verdict), system: () => [] }
  )
  expect(verdicts).toEqual(["holds", "holds", "holds"])
})
