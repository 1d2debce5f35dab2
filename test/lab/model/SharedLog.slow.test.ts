import { expect, it } from "@effect/vitest"
import type { Options } from "synod/lab/catalogue/checked/SharedLog"
import { sharedLog } from "synod/lab/catalogue/checked/SharedLog"
import { checkSystem } from "synod/lab/checker/Checker"

const none = { nodes: 2, proposals: 0, reads: 0, beats: 0, crashes: 0, restarts: 0, rules: undefined }

it.each([
  ["two entries at two nodes", { proposals: 2 }],
  ["an entry and a read", { proposals: 1, reads: 1 }],
  ["an entry, a crash and a restart", { nodes: 1, proposals: 1, crashes: 1, restarts: 1 }]
])("replicas on a shared log, to exhaustion: %s", (_, options: Partial<Options>) => {
  const { complete, distinctStates, properties } = checkSystem(sharedLog({ ...none, ...options }))
  expect(complete).toBe(true)
  expect(properties.filter(({ verdict }) => verdict !== "holds").map(({ name }) => name)).toEqual([])
  expect(distinctStates).toBeGreaterThan(1_000)
})
