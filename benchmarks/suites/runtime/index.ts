/** The cost of an event in the deterministic runtime of `synod/testing`, and of a seed of the swarm. */
import { versionOf } from "../../harness/Checkout.js"
import type { Suite } from "../../harness/Suite.js"
import { expected, simulated, testClock } from "./heartbeats.js"
import { swarm } from "./swarm.js"

export const runtime: Suite = {
  name: "runtime",
  about: "the deterministic runtime of simulations",
  usesDisk: false,
  groups: [{
    name: "five heartbeat actors",
    unit: "events per CPU second",
    basis: "cpu",
    operations: 500_000,
    quickOperations: 50_000,
    expected,
    settings: { nodes: 5, "beat ms": 100, "travel ms": "1 to 9", preemption: 1 },
    implementations: [
      { name: "seeded runtime", role: "ours", version: versionOf("effect"), start: simulated("timer") },
      {
        name: "seeded runtime, a fiber for each message",
        role: "ours",
        version: versionOf("effect"),
        share: 0.2,
        start: simulated("fiber")
      },
      { name: "TestClock", role: "peer", version: versionOf("effect"), share: 0.002, start: testClock }
    ]
  }, {
    name: "the whole system",
    unit: "seeds per CPU second",
    basis: "cpu",
    operations: 200,
    quickOperations: 1,
    atMost: { warmups: 0, rounds: 3 },
    expected: () => "0 failed seeds",
    settings: { seeds: "from 1 on" },
    implementations: [{ name: "npm run swarm system", role: "ours", version: versionOf("effect"), start: swarm }]
  }]
}
