/**
 * Registers in the simulator: how often they answer, and how often their answers are stale.
 *
 * @since 0.1.0
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import { localRegister } from "../../../protocols/register/LocalRegister.js"
import { quorumRegister } from "../../../protocols/register/QuorumRegister.js"
import type { Reply, Request } from "../../../protocols/register/Register.js"
import type { Operation } from "../../consistency/History.js"
import { makeRecorder } from "../../consistency/History.js"
import * as Linearizability from "../../consistency/Linearizability.js"
import type { RegisterInput, Value } from "../../consistency/Specification.js"
import { register } from "../../consistency/Specification.js"
import type { Client, ClientApi, Scenario } from "../../simulation/Scenario.js"
import { run } from "../../simulation/Simulation.js"
import type { Measurement } from "./Witness.js"

type Input = Exclude<RegisterInput, { readonly _tag: "Cas" }>

/**
 * The results for one register. `stale` counts reads of a value that had certainly been replaced before they began.
 *
 * @since 0.1.0
 * @category models
 */
export interface Numbers extends Measurement {
  readonly register: string
  readonly network: string
  readonly asked: number
  readonly answered: number
  readonly stale: number
  /** The number of runs with a linearizable history. */
  readonly linearizable: number
}

/** The counters of one run. */
interface Counts {
  readonly recorder: ReturnType<typeof makeRecorder<Input, Value>>
  asked: number
  answered: number
}

/**
 * The number of seeds of each measurement, starting at 1.
 *
 * @since 0.1.0
 * @category constants
 */
export const seeds = 5

/** How long a client waits for an answer, in milliseconds. */
const patience = 400

/**
 * Measures a register with several seeds of 20 virtual seconds. There are 3 nodes, and a client at each that reads and
 * writes only there.
 *
 * @since 0.1.0
 * @category measuring
 */
export const measure = (kind: "quorum" | "local", isCut: boolean): Numbers => {
  const total = { asked: 0, answered: 0, stale: 0, linearizable: 0 }
  for (let seed = 1; seed <= seeds; seed++) {
    const counts: Counts = { recorder: makeRecorder(), asked: 0, answered: 0 }
    const faults = {
      seed,
      faults: "network",
      plan: { partition: isCut ? 1 : 0 },
      duration: 20_000,
      calm: 2_000
    } as const
    const report = kind === "quorum"
      ? run(scenario(quorumRegister({ repeat: 50 }), counts), faults)
      : run(scenario(localRegister({ gossip: 50 }), counts), faults)
    const [violation] = report.violations
    if (violation !== undefined) throw new RangeError(`seed ${seed}: ${violation.property}: ${violation.detail}`)
    const history = counts.recorder.history()
    total.asked += counts.asked
    total.answered += counts.answered
    total.stale += staleReads(history.operations)
    total.linearizable += Linearizability.check(register(), history).verdict === "consistent" ? 1 : 0
  }
  return { register: kind, network: isCut ? "cut" : "whole", ...total }
}

const staleReads = (operations: ReadonlyArray<Operation<Input, Value>>): number => {
  const writes = operations.flatMap((one) => one.outcome === "ok" && one.input._tag === "Write" ? [one] : [])
  const writeOf = new Map(writes.map((write) => [write.input._tag === "Write" ? write.input.value : null, write]))
  return operations.filter((read) => {
    if (read.outcome !== "ok" || read.input._tag !== "Read") return false
    const source = writeOf.get(read.output)
    // unknown for a write without an observed end
    if (source === undefined && read.output !== null) return false
    return writes.some((write) => write.call > (source?.return ?? -1) && write.return < read.call)
  }).length
}

const scenario = <P extends Vocabulary & { readonly request: Request; readonly reply: Reply }>(
  protocol: Protocol<P>,
  counts: Counts
): Scenario<P> => ({
  name: protocol.name,
  nodes: ["a", "b", "c"].map((name) => NodeIds.make(name)),
  protocol: () => protocol,
  digest: () => 0,
  session: () => ({
    clients: [0, 1, 2].map((place) => (api: ClientApi<P>) => new RegisterClient(api, place, counts)),
    always: () => undefined,
    atEnd: () => [],
    operations: () => counts.answered
  })
})

/**
 * A client that reads and writes at its own node, one operation at a time. An operation without an answer in time may
 * have been executed.
 */
class RegisterClient<P extends Vocabulary & { readonly request: Request; readonly reply: Reply }> implements Client<P> {
  private life = 0
  private count = 0

  constructor(
    private readonly api: ClientApi<P>,
    private readonly place: number,
    private readonly counts: Counts
  ) {}

  private get process(): string {
    return `${this.place}.${this.life}`
  }

  onWake(): void {
    const { api, counts, place } = this
    if (api.isClosing()) return
    const request: Request = api.choose(2, "kind") === 0
      ? { _tag: "Read" }
      : { _tag: "Write", value: `${place}-${++this.count}` }
    counts.asked++
    counts.recorder.invoke(this.process, request)
    api.ask(api.nodes[place]!, request, patience)
  }

  onReply(reply: P["reply"] | undefined): void {
    const { api, counts } = this
    if (reply === undefined) {
      counts.recorder.info(this.process)
      this.life++
    } else {
      counts.answered++
      counts.recorder.ok(this.process, reply._tag === "Value" ? reply.value : null)
    }
    api.sleep(20 + api.choose(60, "pause"))
  }
}
