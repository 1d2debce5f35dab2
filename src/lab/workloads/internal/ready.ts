/** Builds the model and the benchmark of a ready workload. */
import { encode } from "../../../core/Canonical.js"
import * as NodeId from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Codecs } from "../../../node/ProtocolNode.js"
import * as Benchmark from "../../benchmark/Benchmark.js"
import * as ClientHistory from "../../model/ClientHistory.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import * as SystemModel from "../../model/SystemModel.js"
import { type Client, client } from "../../model/Workload.js"
import * as OfActors from "./actors/ofActors.js"
import type { Answer } from "./actors/Turn.js"
import { lastOperationsOf, progressOf, safetyOf, type Seen } from "./claims.js"
import { isRead, type Kind, type Operation } from "./kinds.js"

export type { Seen } from "./claims.js"

interface Common<P extends Vocabulary, O, Name extends string = string>
  extends Partial<Pick<SystemModel.SystemModel<P, Seen>, "durability" | "network" | "nodeBoundary" | "properties">>
{
  /** The number of nodes, or their names. Defaults to 3, which are a, b and c. */
  readonly nodes?: number | ReadonlyArray<Name> | undefined
  /** How many crashes a run may have, and so on. Defaults to one crash and one restart. */
  readonly faults?: Partial<Pick<SystemModel.Used, "crashes" | "drops" | "duplicates" | "restarts">> | undefined
  /**
   * The largest difference between the speeds of two clocks, as a fraction: 0.01 is one percent. Timers then keep their durations,
   * as a lease needs. Without it, a timer may fire at any moment. Messages and writes take any time in both cases.
   *
   * @since 0.10.0
   */
  readonly clockDrift?: number | undefined
  /** The number of clients. Defaults to 6. */
  readonly clients?: number | undefined
  /** The number of requests of each client. Defaults to 4. */
  readonly requests?: number | undefined
  /**
   * Tells whether a reply is a result, a refusal without effect (`Fail`), or leaves the outcome open (`Unknown`). By default
   * each reply is the result. So is the success of an actor's request, and its failure is `Unknown`.
   */
  readonly meaning?: ((reply: P["reply"], operation: O) => ClientHistory.Meaning<unknown>) | undefined
  /** For `it.sim` and `bench`. Defaults to codecs for plain data. */
  readonly codecs?: Codecs<P> | undefined
}

/**
 * The options of a ready workload with the operations `O`. `request` turns an operation into a request, and may be left out if
 * the protocol takes the operations as they are. `network` defaults to one that loses, repeats and reorders messages.
 * With `actors` instead of a `protocol`, it only loses them. `properties` are claims of your own, in addition to
 * those of the workload.
 *
 * @since 0.9.0
 * @category models
 */
export type Options<P extends Vocabulary, O, Name extends string = string> =
  & Common<P, O, Name>
  & (
    | { readonly protocol: Protocol<P>; readonly actors?: undefined }
    | (OfActors.ActorOptions<NoInfer<Name>> & { readonly protocol?: undefined })
  )
  & ([O] extends [P["request"]] ? { readonly request?: (operation: O) => P["request"] }
    : { readonly request: (operation: O) => P["request"] })

/**
 * A ready workload.
 *
 * @since 0.9.0
 * @category models
 */
export interface Ready<P extends Vocabulary> extends SystemModel.SystemModel<P, Seen> {
  readonly codecs: Codecs<P> | undefined
  readonly benchmark: Benchmark.Benchmark
}

type Given<P extends Vocabulary> = Common<P, Operation> & Partial<OfActors.ActorOptions<string>> & {
  readonly protocol?: Protocol<P>
  readonly request?: (operation: Operation) => P["request"]
}

/** What a workload checks, and its defaults. */
interface Subject<P extends Vocabulary> {
  readonly protocol: Protocol<P>
  readonly network: NetworkModel.NetworkModel
  readonly request: (operation: Operation) => P["request"]
  readonly takes: (node: NodeId.NodeId, request: P["request"]) => boolean
  readonly meaning: (reply: P["reply"], operation: Operation) => ClientHistory.Meaning<unknown>
}

const known = "protocol nodes network faults durability nodeBoundary properties clients requests operations request " +
  "meaning codecs clockDrift actors services"

export const make = <P extends Vocabulary, O, Name extends string>(
  kind: Kind,
  given: Options<P, O, Name>
): Ready<P> => {
  const unknown = Object.keys(given).find((name) => !known.split(" ").includes(name))
  if (unknown !== undefined) throw new RangeError(`a workload has no option ${unknown}; its options: ${known}`)
  // the kind has only operations of the type `O`, and `actors` gets only the names in `nodes`
  const options = given as unknown as Given<P>
  const { clients = 6, clockDrift, codecs, nodes: count = 3, requests = 4 } = options
  const nodes = (typeof count === "number" ? [..."abcdefghijklmnopqrstuvwxyz"].slice(0, count) : count).map(NodeId.make)
  assertNumbers(clients, requests, clockDrift)
  const subject = subjectOf(options, nodes)
  const { network, protocol, request, takes } = subject
  const meaningOf = checkedMeaning(options.meaning ?? subject.meaning)

  // the history sees only requests, so each is noted with its operation
  const operations = new Map<string, Operation>()
  const requestOf = (operation: Operation): P["request"] => {
    const made = request(operation)
    const first = operations.getOrInsert(encode(made), operation)
    if (encode(first) === encode(operation)) return made
    throw new RangeError(`\`request\` returns the same for ${encode(first)} and ${encode(operation)}`)
  }
  const operationOf = (made: P["request"]): Operation => operations.get(encode(made))!
  const recordedAs = (made: P["request"]) => kind.recorded && isRead(operationOf(made)) ? kind.recorded : undefined

  /** `next` returns the possible operations after `done` others, and after a read with the result `seen`. */
  const clientOf = (
    at: ReadonlyArray<NodeId.NodeId>,
    next: (done: number, seen: unknown) => ReadonlyArray<Operation>
  ) => {
    const readsFirst = kind.writes(0, null).some(({ _tag }) => _tag === "Cas")
    const asks = new Map<string, ReturnType<Client<P>["asks"]>>()
    return client<P, { readonly done: number; readonly seen: unknown }>({
      initial: { done: 0, seen: null },
      asks: ({ done, seen }) =>
        asks.getOrInsertComputed(
          `${done} ${encode(seen)}`,
          () =>
            next(done, seen).map(requestOf).flatMap((request) =>
              at.filter((node) => takes(node, request)).map((node) => ({ node, request }))
            )
        ),
      onReply: ({ done, seen }, reply, { request }) => {
        const meaning = readsFirst && isRead(operationOf(request)) ? meaningOf(reply, kind.read) : undefined
        return { done: done + 1, seen: meaning?._tag === "Ok" ? meaning.output : seen }
      },
      onLost: ({ done, seen }) => ({ done: done + 1, seen })
    })
  }
  const takers = (operation: Operation) => nodes.filter((node) => takes(node, request(operation)))
  const [writers] = kind.writes(1, null).map(takers)
  const servers = { read: takers(kind.read), write: writers! }

  const regular = Array.from(
    { length: clients },
    (_, number) =>
      clientOf(nodes, (done, seen) => done < requests ? [kind.read, ...kind.writes(100 * number + done + 1, seen)] : [])
  )
  const last = lastOperationsOf(kind).map((operations, attempt) =>
    nodes.map((node, slot) => {
      const [write] = kind.writes(100 * (clients + attempt * nodes.length + slot) + 1, null)
      const script = operations.filter((operation) => servers[operation].includes(node)).map((operation) =>
        operation === "read" ? kind.read : write!
      )
      return clientOf([node], (done) => script.slice(done, done + 1))
    })
  )

  const model = SystemModel.make<P, Seen>({
    name: protocol.name,
    nodes,
    protocol,
    network: options.network ?? network,
    faults: options.faults ?? { crashes: 1, restarts: 1 },
    durability: options.durability,
    nodeBoundary: options.nodeBoundary,
    clockDrift,
    clients: regular,
    history: ClientHistory.record<P, Operation, unknown>({
      input: (made) => recordedAs(made)?.input as Operation | undefined ?? operationOf(made),
      meaning: (reply, made) => {
        const [meaning, recorded] = [meaningOf(reply, operationOf(made)), recordedAs(made)]
        return meaning._tag === "Ok" && recorded ? { _tag: "Ok", output: recorded.output(meaning.output) } : meaning
      }
    }),
    properties: [safetyOf(kind), ...options.properties ?? []],
    ending: {
      attempts: last as unknown as ReadonlyArray<ReadonlyArray<Client<Vocabulary>>>,
      ...progressOf(kind, nodes, clients, servers)
    }
  })
  const system = { name: protocol.name, nodes, protocol, codecs }
  return { ...model, codecs, benchmark: benchmarkOf(kind, system, requestOfAll(subject, nodes), meaningOf) }
}

const assertNumbers = (clients: number, requests: number, clockDrift: number | undefined): void => {
  if (![clients, requests].every((number) => Number.isInteger(number) && number >= 1 && number <= 99)) {
    throw new RangeError("a workload has 1 to 99 `clients`, and each makes 1 to 99 `requests`")
  }
  if (clockDrift !== undefined && !(Number.isFinite(clockDrift) && clockDrift >= 0)) {
    throw new RangeError(`\`clockDrift\` must be a fraction such as 0.01, and is ${encode(clockDrift)}`)
  }
}

const subjectOf = <P extends Vocabulary>(options: Given<P>, nodes: ReadonlyArray<NodeId.NodeId>): Subject<P> => {
  const { actors, protocol, request = (operation) => operation, services } = options
  if (protocol !== undefined && actors === undefined && services === undefined) {
    const network = NetworkModel.set({ lossy: true })
    return { protocol, network, request, takes: () => true, meaning: (output) => ({ _tag: "Ok", output }) }
  }
  if (protocol !== undefined || actors === undefined) {
    throw new RangeError("a workload takes either a `protocol`, or `actors` and their `services`")
  }
  const adapted = OfActors.adapt(nodes, { actors, services })
  // without a protocol, `P` is the vocabulary of actors
  return {
    protocol: adapted.protocol as unknown as Protocol<P>,
    network: OfActors.network,
    request: (operation) => OfActors.requestOnWire(request(operation)),
    takes: adapted.takes,
    meaning: (reply) => {
      const answer = reply as Answer
      return answer._tag === "Success" ? { _tag: "Ok", output: answer.value } : { _tag: "Unknown" }
    }
  }
}

const checkedMeaning =
  <Reply>(given: (reply: Reply, operation: Operation) => ClientHistory.Meaning<unknown>) =>
  (reply: Reply, operation: Operation): ClientHistory.Meaning<unknown> => {
    const meaning = given(reply, operation)
    if (meaning?._tag === "Fail" || meaning?._tag === "Unknown") return meaning
    if (meaning?._tag !== "Ok" || !("output" in meaning)) {
      const shapes = `{ _tag: "Ok", output }, { _tag: "Fail" } or { _tag: "Unknown" }`
      throw new RangeError(`\`meaning\` must return ${shapes}, and has returned ${encode(meaning)}`)
    }
    // a judge would take `undefined` for an unknown result, which explains everything
    return { _tag: "Ok", output: isRead(operation) || operation._tag === "Cas" ? meaning.output ?? null : null }
  }

/** Returns the requests of a benchmark, which throw unless all nodes take them. */
const requestOfAll =
  <P extends Vocabulary>({ request, takes }: Subject<P>, nodes: ReadonlyArray<NodeId.NodeId>) =>
  (operation: Operation): P["request"] => {
    const made = request(operation)
    const other = nodes.find((node) => !takes(node, made))
    if (other === undefined) return made
    throw new RangeError(`a benchmark asks all nodes in turn, and the actor of ${other} does not take ${encode(made)}`)
  }

const benchmarkOf = <P extends Vocabulary>(
  { measured }: Kind,
  system: { name: string; nodes: ReadonlyArray<NodeId.NodeId>; protocol: Protocol<P>; codecs: Codecs<P> | undefined },
  request: (operation: Operation) => P["request"],
  meaningOf: (reply: P["reply"], operation: Operation) => ClientHistory.Meaning<unknown>
): Benchmark.Benchmark =>
  Benchmark.make<P>({
    ...system,
    request: (n) => request(measured(n)[0]),
    isRefusal: (reply, n) => meaningOf(reply, measured(n)[0])._tag !== "Ok",
    check: (reply, n) => {
      const [operation, isRight] = measured(n)
      const meaning = meaningOf(reply, operation)
      return meaning._tag === "Ok" && isRight(meaning.output)
    }
  })
