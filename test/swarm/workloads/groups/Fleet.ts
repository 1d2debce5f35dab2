/** Nodes that a workload operates itself. Each start of a node runs the program that was last deployed there. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type { Network } from "../../../../src/network/Network.js"
import type { Storage } from "../../../../src/storage/Storage.js"
import type { At, Plan, Run } from "../../Workload.js"

export class Fleet<P, S> {
  readonly names: ReadonlyArray<string>
  readonly programs: Map<string, P>

  constructor(
    private readonly run: Run,
    first: ReadonlyArray<P>,
    private readonly layerOf: (
      program: P,
      node: string,
      nodes: ReadonlyArray<string>
    ) => Layer.Layer<S, unknown, Network | Storage>
  ) {
    this.programs = new Map(first.map((program, i) => [`x${i + 1}`, program]))
    this.names = [...this.programs.keys()]
  }

  plan(parts: Pick<Plan<S>, "clients" | "settle">): Plan<S> {
    const { names, programs } = this
    return {
      ...parts,
      layer: () => Layer.empty as Layer.Layer<S>, // no operation runs at a member
      guests: { names, layer: ({ node }) => this.layerOf(programs.get(node)!, node, names) },
      judge: () => {}
    }
  }

  /** Restarts the nodes one by one, with a pause of up to `tempos` after each. */
  deploy(program: P, tempos = 0, nodes = this.names): Effect.Effect<void> {
    const { configuration: { tempo }, draws, isHealed, restart, tell } = this.run
    return Effect.gen({ self: this }, function*() {
      for (const node of draws.shuffled(nodes)) {
        tell(`${node} gets the program ${JSON.stringify(program)}`)
        this.programs.set(node, program)
        yield* restart(node)
        if (!isHealed()) yield* Effect.sleep(draws.between(0, tempos * tempo))
      }
    })
  }

  /** Repeats a check at each node until it neither fails nor returns an obstacle. */
  require(
    at: At<S>,
    property: string,
    check: (node: string) => Effect.Effect<string | void, { readonly message: string }, S>,
    nodes = this.names
  ): Effect.Effect<void> {
    return Effect.forEach(nodes, (node) => {
      const found = at(
        node,
        Effect.catch(Effect.suspend(() => check(node)), ({ message }) => Effect.succeed(message))
      )
      return this.run.eventually(
        property,
        Effect.map(
          found,
          Option.match({
            onNone: () => `${node} is down`,
            onSome: (obstacle) => obstacle === undefined ? undefined : `${node}: ${obstacle}`
          })
        )
      )
    }, { discard: true })
  }
}
