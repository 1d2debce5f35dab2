/** A `ClusterNode` with its API on a real socket. */
import { Effect, Layer, Logger, ManagedRuntime, Schema } from "effect"
import { ActorNode, ClusterNode, DistributedLock, KeyValue, ReplicatedStateMachine } from "synod/cluster"
import { NodeHalted } from "synod/node/NodeError"
import { expect, onTestFinished } from "vitest"
import { call, operating } from "../../../cli/support.js"
import { addresses, folder } from "../actor-node/live.js"
import { Account, clientOf, secretOf, tokens } from "./served.js"

export const counting = {
  command: Schema.Int,
  result: Schema.Int,
  state: Schema.Int,
  initial: 0,
  apply: (total: number, by: number) => [total + by, total + by] as const
}

export class Total extends ReplicatedStateMachine.Tag<Total>()("total", counting) {}

export const halt = Effect.flatMap(Total, (replica) => replica.crash(new NodeHalted({ detail: "its disk is gone" })))

export const machines = Layer.mergeAll(KeyValue.layer, DistributedLock.layer(), Total.layer)

export const actors = ActorNode.layer([Account], { partitions: 4, timeout: "1 minute", handoverTimeout: 100 })

export const soon = <A>(look: () => Promise<A>) => expect.poll(look, { timeout: 150_000, interval: 200 })

/** Begins to start a node, which stops with the test. */
export const start = async (app, options: ClusterNode.Options = {}) => {
  const { http } = await addresses("http")
  const log: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void log.push([message].flat().join(" ")))])
  const node = ClusterNode.layer({ data: options.data ?? folder(), http, tokens, ...options })
  const runtime = ManagedRuntime.make(app.pipe(Layer.provideMerge(node), Layer.provideMerge(logger)))
  onTestFinished(() => runtime.dispose())
  const started = runtime.runPromise(Effect.void)
  const url = `http://${http}`
  const send = clientOf(url)
  const endpoint = `${url}/#token=${secretOf("admin")}`
  const probe = (path: string) => send(path, undefined, { headers: {} }).then(({ status }) => status, () => "no answer")
  return {
    endpoint,
    log,
    probe,
    send,
    ready: () => started.then(() => soon(() => probe("/readyz")).toBe(200)),
    run: (effect) => runtime.runPromise(effect),
    stop: () => runtime.dispose(),
    synod: (...words: Array<string>) => call(operating(...words, "--endpoint", endpoint))
  }
}

export const startReady = async (app, options?: ClusterNode.Options) => {
  const node = await start(app, options)
  await node.ready()
  return node
}
