/**
 * A payment provider for trials, with its ledger in memory. It has the habits of real ones: it loses answers, and its
 * webhooks come early, late and twice. It declines a card that ends in 0002.
 */
import { createServer, type IncomingMessage } from "node:http"
import { json } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import type { Charge, Refund } from "../shared.ts"

export interface Payment {
  readonly order: string
  readonly cents: number
  /** The keys of its refunds. */
  readonly refunds: Array<string>
}

const { PROVIDER_URL = "http://127.0.0.1:3001", SHOP_URL = "http://127.0.0.1:3000", WEBHOOK_SECRET } = process.env
const ledger = new Map<string, Payment>()

/** A webhook is a plain call of the gateway. */
const notify = async (order: string, tag: "Paid" | "Declined", fields: object) => {
  for (let answered = 0; answered < 2; await sleep(1_000)) {
    const response = await fetch(`${SHOP_URL}/api/Order/${encodeURIComponent(order)}/${tag}`, {
      method: "POST",
      headers: { authorization: `Bearer ${WEBHOOK_SECRET}`, "content-type": "application/json" },
      body: JSON.stringify(fields),
      signal: AbortSignal.timeout(20_000)
    }).catch(() => undefined)
    if (response?.ok) answered++
  }
}

const charge = ({ card, cents, order }: Charge, payment: string) => {
  if (card.endsWith("0002")) return void notify(order, "Declined", {})
  if (!ledger.has(payment)) ledger.set(payment, { order, cents, refunds: [] })
  void sleep(Math.random() * 1_000).then(() => notify(order, "Paid", { payment }))
}

const refund = ({ payment }: Refund, key: string) => {
  const { refunds } = ledger.get(payment)!
  if (!refunds.includes(key)) refunds.push(key)
}

const answer = async (request: IncomingMessage) => {
  const key = String(request.headers["idempotency-key"])
  if (request.url === "/charges") charge(await json(request) as Charge, key)
  else if (request.url === "/refunds") refund(await json(request) as Refund, key)
  else return JSON.stringify([...ledger.values()])
  await sleep(300)
  if (Math.random() < 0.2) throw new Error("the answer was lost")
  return ""
}

createServer((request, response) => {
  answer(request).then((text) => response.end(text), (error) => response.writeHead(503).end(String(error)))
}).listen(Number(new URL(PROVIDER_URL).port), "127.0.0.1")
