/**
 * An operator deploys the `edits` of a machine as `MachineChange` advises, and tries the unsafe ones at one node.
 *
 * Laws: the verdict is that of the manual. After a safe edit every node serves. An unsafe release serves nothing, and
 * the earlier one starts again from the same data. In every release each payment keeps its amount and its position.
 */
import * as Effect from "effect/Effect"
import * as MachineChange from "../../../../src/services/consensus/MachineChange.js"
import type { At, Run, Workload } from "../../Workload.js"
import { callers, together } from "../callers.js"
import { histories, machineOf, migrated, migrating, read, type Release, type Step, write } from "./edits.js"
import { Fleet } from "./Fleet.js"
import { drawReplicas, type OwnReplica, running } from "./ownReplica.js"

const events = ["Rolling", "Stop", "Unsafe", "a rollback", "a new cluster of two releases", "an unsupported command"]

export const releases: Workload = {
  name: "releases",
  rareEvents: events.map((event) => `releases: ${event}`),
  isPassive: true,
  fits: ({ tempo }) => tempo >= 200,
  draw: (run, use) =>
    Effect.sync(() => {
      const [first, ...steps] = run.draws.pick(run.draws.pick(histories))
      const rollout = new Rollout(run, first)
      // only a migration lets a node that was killed start after such an edit
      const needsCalm = steps.some(([verdict, { from }]) => verdict === "Stop" && from === undefined)
      return use(rollout.fleet.plan({
        clients: (at) => together([rollout.clients(at), rollout.perform(at, needsCalm ? [] : steps)]),
        settle: (at) => rollout.perform(at, needsCalm ? steps : [])
      }))
    })
}

class Rollout {
  readonly fleet: Fleet<Release | undefined, OwnReplica>
  /** The release of the present process of each node. */
  private readonly started = new Map<string, Release | undefined>()
  /** The amounts that were seen at each position. No two payments have the same. */
  private readonly list: Array<number> = []
  private readonly refused = new Set<number>()
  private payments = 0

  constructor(private readonly run: Run, private release: Release) {
    const layerOf = drawReplicas(run, /migration|version|Schema|cannot read/)
    const first = Array.from(
      { length: run.draws.pick([1, 2, 3, 3]) },
      () => release === migrating ? run.draws.pick([migrating, migrated]) : release
    )
    if (new Set(first).size > 1) run.count("releases: a new cluster of two releases")
    run.tell(`the first releases are ${JSON.stringify(first)}`)
    this.fleet = new Fleet<Release | undefined, OwnReplica>(run, first, (program, node, nodes) => {
      this.started.set(node, program)
      return layerOf(program && machineOf(program), node, nodes)
    })
  }

  private observe(index: number, amount: number): void {
    const known = this.list[index] ??= amount
    if (
      known === amount && this.list.indexOf(amount) === index && amount <= this.payments && !this.refused.has(amount)
    ) return
    this.run.violation("each value keeps its meaning", `${amount} is at ${index} of ${this.list}`)
  }

  private pay(node: string) {
    return Effect.gen({ self: this }, function*() {
      const [replica, amount] = [yield* running, ++this.payments]
      const { command, result } = this.started.get(node)!
      const position = yield* Effect.tapError(
        replica.propose(write(amount, command)),
        ({ _tag, reason }) =>
          Effect.sync(() => {
            if (_tag === "Unavailable") this.refused.add(amount)
            if (reason === "Unsupported") this.run.count("releases: an unsupported command")
          })
      )
      this.run.tell(`${node} has paid ${amount}`)
      this.observe(read(position, result) - 1, amount)
    })
  }

  private look(node: string) {
    return Effect.gen({ self: this }, function*() {
      const least = this.list.length
      const all = yield* (yield* running).read((state) => state as ReadonlyArray<unknown>)
      if (all.length < least) this.run.violation("no stale read", `${node} has ${all.length} payments of ${least}`)
      all.forEach((one, i) => this.observe(i, read(one, this.started.get(node)!.state)))
    })
  }

  clients(at: At<OwnReplica>): Effect.Effect<void> {
    return callers(this.run, 2, (draws) => {
      const node = draws.pick(this.fleet.names)
      return at(node, Effect.ignore(draws.chance(0.7) ? this.pay(node) : this.look(node)))
    })
  }

  private serve(at: At<OwnReplica>): Effect.Effect<void> {
    const { hasBrokenMigration, version = 1 } = this.release
    return this.fleet.require(at, "each node serves its release", (node) =>
      Effect.gen({ self: this }, function*() {
        const inForce = (yield* (yield* running).status).version
        if (inForce !== (hasBrokenMigration ? 1 : version)) return `version ${inForce} is in force`
        yield* this.pay(node)
        return hasBrokenMigration ? undefined : yield* this.look(node)
      }))
  }

  perform(at: At<OwnReplica>, steps: ReadonlyArray<Step>): Effect.Effect<void> {
    const { fleet, run } = this
    return Effect.gen({ self: this }, function*() {
      // the members with `minVersion` stop if the first command has version 1
      const others = fleet.names.filter((node) => fleet.programs.get(node) !== this.release)
      if (others.length > 0) yield* Effect.delay(fleet.deploy(this.release, 2, others), 8 * run.configuration.tempo)
      yield* this.serve(at)
      for (const [expected, next] of steps) {
        const { _tag } = MachineChange.check(
          JSON.stringify(MachineChange.describe(machineOf(this.release))),
          machineOf(next)
        )
        if (_tag !== expected) {
          run.violation("the verdict is right", `${_tag} for ${JSON.stringify([this.release, next])}`)
        }
        yield* this[expected](at, next)
        if (expected !== "Unsafe") this.release = next
        yield* this.serve(at)
        run.count(`releases: ${expected}`)
      }
    })
  }

  private Rolling(at: At<OwnReplica>, next: Release): Effect.Effect<void> {
    const { fleet, run } = this
    return Effect.gen({ self: this }, function*() {
      const isRaised = (next.version ?? 1) > (this.release.version ?? 1)
      if (isRaised && fleet.names.length > 1 && run.draws.chance(0.3)) {
        for (const release of [next, this.release]) yield* fleet.deploy(release, 4, ["x1"])
        yield* this.serve(at)
        run.count("releases: a rollback")
      }
      yield* fleet.deploy(next, 4)
    })
  }

  private Stop(at: At<OwnReplica>, next: Release): Effect.Effect<void> {
    const { fleet } = this
    const caughtUp = fleet.require(at, "each node serves its release", (node) => this.look(node))
    return Effect.all([caughtUp, fleet.deploy(undefined), fleet.deploy(next)], { discard: true })
  }

  private Unsafe(at: At<OwnReplica>, next: Release): Effect.Effect<void> {
    const { fleet, run } = this
    return Effect.gen({ self: this }, function*() {
      const node = run.draws.pick(fleet.names)
      yield* fleet.deploy(next, 1, [node])
      const served = () => run.violation("an unsafe release is refused", `${node} serves ${JSON.stringify(next)}`)
      yield* at(node, Effect.ignore(Effect.map(this.look(node), served)))
      yield* fleet.deploy(this.release, 1, [node])
    })
  }
}
