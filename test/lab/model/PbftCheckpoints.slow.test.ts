/** The checkpoints of PBFT, to exhaustion. Their planted bugs are found by `test/lab/catalogue/mutants`. */
import { expect, it } from "@effect/vitest"
import { checkSystem } from "synod/lab/checker/Checker"
import { pbftCheckpoints } from "../../../src/lab/catalogue/checked/PbftCheckpoints.js"
import { inSoak } from "../../scale.js"

it.each([...inSoak(0), 1])("every replica keeps the true state with a certificate, after %i crashes", (crashes) => {
  const { distinctStates, end, properties } = checkSystem(pbftCheckpoints({ crashes }))
  expect(properties.filter(({ verdict }) => verdict !== "holds")).toEqual([])
  expect(end).toBe("exhausted")
  expect(distinctStates).toBeGreaterThan(1_000)
})
