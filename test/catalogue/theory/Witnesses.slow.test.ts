/** Every theorem has witnesses, and each gives the predicted result. */
import { describe, expect, it } from "@effect/vitest"
import { rows } from "synod/catalogue/theory/index"
import { labelOf } from "synod/catalogue/theory/Witness"

/** `vitest -t "3.2.1"` runs a number's witnesses: titles begin with it. */
for (const row of rows) {
  describe(row.number, () => {
    for (const { bounds, claim, predicted, run, without } of row.witnesses) {
      const premise = without === undefined ? "" : `, without ${without}`
      it(`${row.kind}: ${claim}${premise}: ${predicted} (${bounds})`, () => {
        const { finding, verdict } = run()
        expect(`${verdict}: ${finding}`).toBe(`${predicted}: ${finding}`)
      })
    }

    it(`${labelOf(row)}: a premise is removed somewhere, and the verdict is another one`, () => {
      const kept = row.witnesses.filter(({ without }) => without === undefined)
      const removed = row.witnesses.filter(({ without }) => without !== undefined)
      expect(kept.length).toBeGreaterThan(0)
      expect(removed.some(({ predicted }) => kept.some((witness) => witness.predicted !== predicted))).toBe(true)
    })
  })
}
