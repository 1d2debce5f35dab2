/**
 * A machine that a later release adds to a cluster whose nodes all have `join: true`. No replica of it may begin a
 * cluster by its own settings, so they must find out together that the machine is new.
 *
 * The machine begins, and `Ledger` judges it like any other. A second beginning would execute another command at a
 * revision that is taken, or show a state without an acknowledged command.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Codec from "../../../src/network/Codec.js"
import {
  Consensus,
  machine,
  type ReadLevel,
  type Replica
} from "../../../src/services/consensus/ReplicatedStateMachine.js"
import { Ledger, type Session } from "../judges/Ledger.js"
import type { Workload } from "../Workload.js"
import * as Clients from "./clients.js"

type Counter = Replica<number, number, number>

/** A node without the release has no replica. */
class Added extends Context.Service<Added, { readonly replica: Counter | undefined }>()("synod/swarm/Added") {}

const events = {
  duringFaults: "new machine: it begins during the faults",
  afterFaults: "new machine: it begins after the faults"
}

const number = Codec.fromSchema(Schema.Int)

/** The state is a hash of all commands in their order, and the result is the state before the command. */
const step = (state: number, command: number): readonly [number, number] => [(31 * state + command) % 1_000_003, state]

export const newMachine: Workload = {
  name: "new machine",
  isPassive: true,
  rareEvents: Object.values(events),
  fits: ({ foundation, isOnNode }) => isOnNode === true && foundation !== "pbft", // no node of PBFT can join
  draw: (run, use) =>
    Effect.sync(() => {
      // a node follows the members of the machine whose name is first
      const name = run.draws.pick(["a-new-machine", "z-new-machine"])
      const ledger = new Ledger(run, { initial: 0, step }, ({ revision }) => {
        if (revision === 1) run.count(run.isHealed() ? events.afterFaults : events.duringFaults)
      })
      let commands = 0
      const replicate = (node: string) =>
        Effect.flatMap(Consensus, (consensus) =>
          consensus.replicate(machine(name, {
            command: number,
            result: number,
            state: number,
            initial: 0,
            apply: (state, command, _, revision) => {
              const outcome = step(state, command)
              ledger.executed(node, revision, command, outcome[1])
              return outcome
            }
          })))
      const write = (replica: Counter, session: Session) =>
        Effect.suspend(() => {
          const command = ++commands
          return Effect.map(
            Clients.judged(run, ledger.call(command, session), replica.propose(command), (result) => result),
            (outcome) => "answer" in outcome ? undefined : outcome.failure.message
          )
        })
      const read = (replica: Counter, session: Session, level: ReadLevel) =>
        Effect.suspend(() => {
          const check = ledger.read("the new machine", level, session)
          return Effect.match(replica.read((state, revision) => ({ state, revision }), { level }), {
            onSuccess: ({ revision, state }) => void check(state, (expected) => expected, revision),
            onFailure: ({ message }) => message
          })
        })
      const withReplica = (f: (replica: Counter) => Effect.Effect<string | undefined>) =>
        Effect.flatMap(Added, ({ replica }) => replica === undefined ? Effect.succeed(undefined) : f(replica))
      return use<Added>({
        layer: ({ hasNewMachine, node }) =>
          hasNewMachine === true
            ? Layer.effect(Added, Effect.map(replicate(node), (replica) => ({ replica })))
            : Layer.succeed(Added, { replica: undefined }),
        clients: (at) =>
          Clients.runClients(run, at, [
            [undefined, (session) => withReplica((replica) => write(replica, session))],
            [undefined, (session) => withReplica((replica) => read(replica, session, Clients.drawLevel(run.draws)))]
          ]),
        settle: (at) =>
          Effect.forEach(
            [
              withReplica((replica) => write(replica, { seen: 0 })),
              withReplica((replica) => read(replica, { seen: 0 }, "linearizable"))
            ],
            (attempt) => Clients.atEachMember(run, at, "the new machine serves", attempt),
            { discard: true }
          ),
        judge: () => {}
      })
    })
}
