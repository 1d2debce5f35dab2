/** Nodes that have restarted make exact digests, while the others already make lenient ones. */
import { expect, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as NodeId from "synod/core/NodeId"
import { Marked } from "synod/services/consensus/internal/replica/batchMachine"
import { oversee, type Port } from "synod/services/consensus/internal/replica/divergence/divergenceCheck"
import { Report } from "synod/services/consensus/internal/replica/divergence/messages"
import { Doubts } from "synod/services/consensus/internal/replica/outcomes/Doubts"
import { machine, type Status } from "synod/services/ReplicatedStateMachine"
import { adjust } from "../../../virtualTime.js"

const State = Schema.Struct({ note: Schema.optional(Schema.String) })
const notes = machine("notes", {
  command: State,
  result: Schema.Void,
  state: State,
  initial: {},
  apply: (_, next) => [next, undefined]
})
const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]

it.effect("exact digests that differ beside a lenient one cause another comparison, and no alarm", () =>
  Effect.gen(function*() {
    const [clock, at] = [yield* Clock.Clock, { revision: 1, version: 1, state: {} }]
    const [sent, actions]: [Array<Report>, Array<string>] = [[], []]
    const port: Port<typeof State.Type> = {
      node: a,
      members: () => [a, b, c].map((node) => ({ node, role: "voter" }) as Status["members"][number]),
      isLeader: () => true,
      state: () => at,
      links: () => ({
        peer: () => ({ protocol: 5, declaration: undefined }),
        reachable: () => true,
        send: (_, report) => sent.push(report)
      }),
      order: () => actions.push("mark") > 0,
      doubts: new Doubts(),
      halt: ({ detail }) => actions.push(detail),
      alarm: (text) => actions.push(text),
      now: () => clock.currentTimeMillisUnsafe()
    }
    const check = yield* oversee(notes, port)
    check.received(b, new Report(1, "earlier", "lenient digest", 1, 0))
    check.applied(2, new Marked(at))
    yield* adjust(100)
    const exact = sent[0]!.kind.replace("lenient ", "")
    check.received(b, new Report(2, "absent", exact, 1, 0))
    check.received(c, new Report(2, "undefined", exact, 1, 0))
    yield* adjust(1_400)
    expect(actions).toEqual(["mark"])
  }))
