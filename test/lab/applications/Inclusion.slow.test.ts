/** An ending that production reaches and the model lacks is a way to a wrong `holds`. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { ActorCheck } from "synod/lab"
import { fromEnvironment, replayLine } from "synod/lab/testing/Vitest"
import { isSoak, scaled } from "../../scale.js"
import { missingIn, realEnding, troubles } from "./endings.js"
import { applicationOf, applicationOfPlan, endingOf, planOf } from "./generator.js"
import { accepting } from "./toys.js"

const run = Effect.runPromise

const expectInModel = async (application, endings, maxFaults) => {
  const { missing, report } = await run(missingIn(application, endings, maxFaults))
  expect(missing, `the model lacks ${missing.join(" and ")}\n${report.text}`).toEqual([])
}

const law = (name: string, options: { from: number; seeds: number }, holdsFor: (seed: number) => Promise<void>) =>
  it(name, { timeout: 0 }, async ({ task }) => {
    const { from, seeds } = fromEnvironment(options)
    for (let seed = from; seed < from + seeds; seed++) {
      await holdsFor(seed).catch((cause) => {
        throw new Error(`${cause.message}\nreplay: ${replayLine(seed, task.file.name, name)}`, { cause })
      })
    }
  })

// the first of these seeds have small models
law("each simulated ending exists in the model", { from: 42, seeds: scaled(1, 3) }, async (seed) => {
  const application = applicationOf(seed)
  const [calm, ...others] = await run(
    Effect.forEach(troubles, (one, i) => realEnding(application, one, 101 * seed + i))
  )
  await expectInModel(application, [calm], 0)
  // one trouble can cause a fault in each call and each actor
  await expectInModel(application, others, 6)
})

law("symmetry changes no ending", { from: 1, seeds: scaled(1, 2) }, async (seed) => {
  let own = seed
  while (!planOf(own).isSymmetric) own += 1_001
  const application = applicationOf(own)
  const [reduced, whole] = await run(Effect.forEach([application.symmetry, []], (symmetry) => {
    const endings = new Set()
    const atEnd = { noted: (view) => endings.add(endingOf(application, view)).size > 0 }
    return Effect.map(ActorCheck.run(accepting({ ...application, symmetry, atEnd })), (report) => ({
      ...report,
      endings
    }))
  }))
  expect([reduced.verdict, whole.verdict]).toEqual(["holds", "holds"])
  expect(reduced.states, reduced.text).toBeLessThan(whole.states)
  expect([...reduced.endings].sort()).toEqual([...whole.endings].sort())
})

const script = (name, ...actions) => ({ name, actions })
const ask = (to, name, ...actions) => ({ does: "call", to, next: script(name, ...actions) })
const send = (name, ...actions) => ({ does: "send", to: "b", next: script(name, ...actions) })
const write = (as?) => ({ does: "write", as })
const job = (name, ...actions) => ({ does: "run", next: script(name, ...actions), result: script(`${name}!`, write()) })

const ledgerOf = (writes) => JSON.stringify(["all", writes.split(" ").map((one) => `${one} ann`)])

/** Looks for a real run with these writes in the ledger, or with this pattern. The model may need one fault for it. */
const rare = (name, writes, { trouble, way, ...plan }, ...actions) =>
  it(name, async () => {
    const application = applicationOfPlan({ clients: { ann: script("ann", ask("a", "start", ...actions)) }, ...plan })
    for (let round = 0; round < 60; round++) {
      const ending = await run(realEnding(application, trouble, 8 * round + way))
      if (writes instanceof RegExp ? !writes.test(ending) : !ending.includes(ledgerOf(writes))) continue
      return expectInModel(application, [ending], trouble === "none" ? 0 : 1)
    }
    expect.fail("no real run has these writes")
  })

const twoSends = [send("x", write()), send("y", write())]
const calm = { trouble: "none", way: 0 }
const remind = (name, after) => ({ does: "remind", name, after, next: script(name, write()) })
const request = { does: "request" }

if (isSoak) {
  rare(
    "the result of a job passes that of another",
    "x y y! x!",
    calm,
    job("x", write()),
    job("y", write())
  )
}
rare("one failover repeats two handlers", "x y x y", { trouble: "isolation", way: 3 }, ...twoSends)
if (isSoak) {
  rare("the request of a lost handler arrives after the next step", "x y x", { trouble: "kill", way: 2 }, ...twoSends)
}
rare(
  "a request arrives after its timeout",
  "x! x",
  { trouble: "slowness", way: 2 },
  job("x", { ...request, timeout: 4_000 })
)
if (isSoak) {
  rare("an attempt times out while its actor stays awake", "x x! x", {
    trouble: "slowness",
    way: 2,
    onWake: script("wake"),
    jobs: { attempts: 2, timeout: 4_000 }
  }, job("x", write()))
}
if (isSoak) {
  rare("the request of a lost attempt arrives after the job is given up", "x! x", {
    trouble: "kill",
    way: 2,
    jobs: { attempts: 1, hasOnGiveUp: true }
  }, job("x", request))
}
if (isSoak) {
  rare(
    "an attempt at a former host goes on after a call",
    "x y x! x y",
    { trouble: "isolation", way: 4 },
    job("x", ask("a", "first"), write(), ask("b", "second"), write("y"))
  )
}
if (isSoak) {
  rare("a reminder passes a shorter one of its step", "start y x", calm, remind("y", 200), write(), remind("x", 100))
}
rare("each attempt of a job has its effect", "x x", calm, job("x", write(), { does: "fail" }))
rare(
  "a cancelled job has its effect and no result",
  "x",
  calm,
  { ...job("x", write()), name: "j" },
  { ...send("y", { does: "cancelJob" }), to: "a" }
)
rare("a call with an unknown outcome has its effect", /start ann.*OutcomeUnknown/, { trouble: "outage", way: 0 })
rare(
  "a notice arrives twice",
  /"x ann","x ann".*"0"/,
  { trouble: "outage", way: 2 },
  { does: "notify", to: "b", next: script("x") }
)
