/** The customers and the auditor of `synod demo shop`. They use the client as a program on Node.js does. */
import { randomInt, randomUUID } from "node:crypto"
import { setTimeout as sleep } from "node:timers/promises"
import * as ActorClient from "synod/gateway/ActorClient"
import { Cancel, Customers, Orders, Pay, Place, Progress, RecentOrders, SeatMap, Shows, Vacancies } from "../shared.ts"
import { type Checkout, hall, idOf, programme, sectionOf } from "../shared.ts"
import type { Payment } from "./provider.ts"

interface Shop {
  readonly url: string
  readonly provider: string
  /** Aborts when the demo stops. */
  readonly signal: AbortSignal
}

const asGuest = async <A>(
  shop: Shop,
  token: string,
  use: (client: ActorClient.PromiseClient, me: string) => Promise<A>
) => {
  const me = await idOf(token)
  shop.signal.throwIfAborted()
  const client = ActorClient.connect({ url: `${shop.url}/api`, token, timeout: "2 minutes" })
  shop.signal.addEventListener("abort", client.close)
  return use(client, me).finally(() => {
    shop.signal.removeEventListener("abort", client.close)
    return client.close()
  })
}

/** Orders two seats of each show, and returns the customer's token. In a rush, all want one section at once. */
export const visit = (shop: Shop, number: number, isRush: boolean) => {
  const token = randomUUID()
  return asGuest(shop, token, async (client, me) => {
    const id = `${me}.1`
    const tickets = [...programme.keys()].flatMap((show) => {
      const section = isRush || number % 4 === 0 ? 4 : randomInt(1 + randomInt(hall.sections))
      const seat = section * hall.seatsInSection + randomInt(hall.seatsInSection - 1)
      return [{ show, seat }, { show, seat: seat + 1 }]
    })
    const status = async () => (await client.ask(Orders, id, new Progress())).status
    await client.ask(Orders, id, new Place({ tickets }))
    while (await status() === "holding") await sleep(200)
    if (!isRush) await sleep(randomInt(8_000), undefined, { signal: shop.signal })
    if (await status() === "held") await client.ask(Orders, id, new Pay({ card: number % 7 === 6 ? "0002" : "4242" }))
    if (number % 5 === 4) await client.tell(Orders, id, new Cancel()) // it races with the payment
    return token
  })
}

/** Compares the orders of these customers with the seat maps, and with the ledger of the provider. */
export const audit = async (shop: Shop, tokens: ReadonlyArray<string>) => {
  const problems: Array<string> = []
  const expect = (what: string, found: unknown, expected: unknown) => {
    if (found !== expected) problems.push(`${what}: expected ${expected}, found ${found}`)
  }
  const orders = new Map<string, Checkout>()
  for (const token of tokens) {
    await asGuest(shop, token, async (client, me) => {
      const ids = await client.ask(Customers, me, new RecentOrders())
      expect(`orders of ${me}`, ids.length, 1)
      for (const id of ids) orders.set(id, await client.ask(Orders, id, new Progress()))
    })
  }
  const withStatus = (wanted: string) => [...orders.values()].filter(({ status }) => status === wanted)
  const [paid, refunded] = [withStatus("paid"), withStatus("refunded")]
  expect("open orders", orders.size - paid.length - refunded.length - withStatus("cancelled").length, 0)

  const ledger = await (await fetch(shop.provider)).json() as Array<Payment>
  expect("payments", ledger.length, paid.length + refunded.length)
  for (const [id, { cents, status }] of orders) {
    const payments = ledger.filter(({ order }) => order === id)
    const kept = payments.reduce((sum, payment) => sum + payment.cents * (1 - payment.refunds.length), 0)
    expect(`cents for the ${status} order ${id}`, kept, status === "paid" ? cents : 0)
  }

  const tickets = paid.flatMap((order) => order.tickets)
  await asGuest(shop, randomUUID(), async (client) => {
    for (const show of programme.keys()) {
      const sold = tickets.filter((ticket) => ticket.show === show).map(({ seat }) => seat)
      expect(`seats of ${show} with two buyers`, sold.length - new Set(sold).size, 0)
      for (const [section, free] of (await client.ask(Shows, show, new Vacancies())).entries()) {
        const here = sold.filter((seat) => sectionOf(seat) === section)
        expect(`free seats in section ${section} of ${show}`, free, hall.seatsInSection - here.length)
        for (const [at, status] of (await client.ask(Shows, show, new SeatMap({ section }))).entries()) {
          const seat = section * hall.seatsInSection + at
          expect(`seat ${seat} of ${show}`, status, here.includes(seat) ? "sold" : "free")
        }
      }
    }
  })
  const cents = paid.reduce((sum, order) => sum + order.cents, 0)
  return {
    orders: orders.size,
    paid: paid.length,
    refunded: refunded.length,
    seatsSold: tickets.length,
    cents,
    problems
  }
}
