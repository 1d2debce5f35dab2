/**
 * `LeaderElection`, by the terms of a replica or by a failure detector. Each node works while it leads.
 *
 * At most one node leads in a term, and the terms of a process grow. After the healing all nodes name the same leader,
 * and only that one works.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as ReplicatedStateMachine from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import * as FailureDetector from "../../../../src/services/detector/FailureDetector.js"
import * as LeaderElection from "../../../../src/services/detector/LeaderElection.js"
import type { Run, Workload } from "../../Workload.js"
import { callers } from "../callers.js"

/** Its log has the terms in which leaders have worked. */
class Office extends ReplicatedStateMachine.Tag<Office>()("office", {
  command: Schema.Int,
  result: Schema.Int,
  state: Schema.Int,
  initial: 0,
  apply: (highest, term) => [Math.max(highest, term), highest]
}) {}

const events = {
  overlap: "election: a replaced leader still works",
  again: "election: a process leads a second time"
}

export const elections: Workload = {
  name: "elections",
  rareEvents: Object.values(events),
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      // only on a node does a detector follow the members
      const isOmega = (run.configuration.isOnNode === true || !run.allows("members")) && run.draws.chance(0.4)
      const interval = run.draws.size(run.configuration.tempo / 3, run.configuration.tempo)
      const leaders = new Leaders(run)
      run.used(isOmega ? "election by a detector" : "election by terms")
      const byTerms = Layer.provideMerge(LeaderElection.layerConsensus(Office), Office.layer)
      const layerOf = <E, R>(node: string, detector: () => Layer.Layer<FailureDetector.EventuallyPerfect, E, R>) =>
        Layer.provideMerge(
          Layer.effectDiscard(Effect.forkScoped(Effect.ignore(leaders.serve(node)))),
          isOmega ? Layer.merge(Layer.provide(LeaderElection.layerOmega, detector()), Office.layer) : byTerms
        )
      return use<LeaderElection.LeaderElection | Office>({
        layer: ({ node, nodes }) =>
          // a node that joins again is not in its own list
          layerOf(
            node,
            () => FailureDetector.layerAdaptive({ node, nodes: [...new Set([...nodes, node])].sort(), interval })
          ),
        layerOnNode: ({ node }) => layerOf(node, () => FailureDetector.layerAdaptive({ interval })),
        clients: (at) =>
          callers(run, 1, (draws) =>
            at(
              draws.pick(run.members()),
              Effect.gen(function*() {
                const { isSelf, term = 0 } = yield* (yield* LeaderElection.LeaderElection).leader
                if (isSelf) yield* Effect.ignore((yield* Office).propose(term))
              })
            )),
        settle: (at) =>
          run.eventually(
            "all nodes name the one leader that works",
            Effect.suspend(() =>
              Effect.forEach(
                run.members(),
                (node) => at(node, Effect.flatMap(LeaderElection.LeaderElection, (one) => one.leader))
              )
            ).pipe(Effect.map((all) => {
              const named = [...new Set(all.map((one) => Option.getOrUndefined(one)?.leader))].join(", ")
              const working = [...leaders.working].join(", ")
              return named !== "" && named === working && leaders.working.size === 1
                ? undefined
                : `the nodes name [${named}], and [${working}] work`
            }))
          ),
        judge: () => {}
      })
    })
}

class Leaders {
  readonly working = new Set<string>()
  private readonly terms = new Map<number, string>()

  constructor(private readonly run: Run) {
    run.onEvent(({ kind, node }) => kind === "kill" && this.working.delete(node))
  }

  /** The work of one process. */
  serve(node: string) {
    const { run, terms, working } = this
    let latest: number | undefined
    return LeaderElection.whileLeading((term) =>
      Effect.acquireUseRelease(
        Effect.sync(() => {
          run.tell(`${node} leads in term ${term}`)
          if (working.has(node)) run.violation("a node works once", `${node} began again before it had ended`)
          if (working.add(node).size > 1) run.count(events.overlap)
          if (term === undefined) return
          if (latest !== undefined) run.count(events.again)
          if (term < (latest ?? 0)) run.violation("terms grow", `${node} leads in ${term} after ${latest}`)
          const first = terms.get(term) ?? node
          if (first !== node) run.violation("one leader in a term", `${first} and ${node} lead in term ${term}`)
          terms.set(latest = term, first)
        }),
        () => Effect.never,
        () => Effect.sync(() => working.delete(node))
      )
    )
  }
}
