/** A node with counters and accounts behind HTTP. The arguments are its folder, its number, and the ports. */
import * as Effect from "effect/Effect"
import { ActorNode } from "synod/durable"
import { add, Counter } from "./counter.js"
import { serve } from "./serve.js"
import { Account, balance, transfer } from "./transfer.js"

const [data, index, ...ports] = process.argv.slice(2)
const peers = ports.slice(ports.length / 2).map((port, i) => `n${i}=127.0.0.1:${port}`)
const member = peers.length === 1 ? {} : { id: `n${index}`, peers: peers.join(",") }

await serve(Number(ports[Number(index)]), (id, kind, { body, key }) => {
  if (kind === "counter") return add(id)
  if (key === undefined) return balance(id)
  const { amount, to } = JSON.parse(body)
  return transfer({ key, from: id, to, amount })
}).pipe(Effect.provide(ActorNode.layer([Counter, Account], { data, ...member })), Effect.runPromise)
