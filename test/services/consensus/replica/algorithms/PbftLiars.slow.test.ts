import { describe, expect } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"
import { scaled, seedsTo } from "../../../../scale.js"
import { it } from "../../../../simulated.js"
import { attacks, forksWithTwins, toleratesOneLiar } from "./pbftLiars.js"

const countForks = async (peers: ReadonlyArray<string>, seeds: ReadonlyArray<number>) => {
  let forks = 0
  for (const seed of seeds) if (await simulate(forksWithTwins(peers), seed)) forks++
  return forks
}

describe("PBFT beside liars", { timeout: scaled(900_000) }, () => {
  for (const attack of attacks) {
    it.sim(
      `three honest nodes of four agree and make progress: ${attack}`,
      { seeds: scaled(200) },
      toleratesOneLiar(attack)
    )
  }

  it("two twins fork four nodes, if the seed draws suitable sides", async () => {
    const seeds = seedsTo(20)
    expect(await countForks(["a", "b", "c", "d"], seeds)).toBeGreaterThan(seeds.length / 5)
  })
})
