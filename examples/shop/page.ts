/** The page. It draws what it watches, and has no code for retries or reconnection. */
import * as ActorClient from "synod/gateway/ActorClient"
import type { Checkout, SeatStatus, Ticket } from "./shared.ts"
import { Cancel, Customers, Orders, Pay, Place, Progress, RecentOrders, SeatMap, Shows, Vacancies } from "./shared.ts"
import { hall, idOf, maxTickets, priceOf, programme, sectionOf } from "./shared.ts"

const token: string = localStorage["token"] ??= crypto.randomUUID()
const me = await idOf(token)
const client = ActorClient.connect({ url: "/api", token })

let shown = { show: "quorum", section: 4 }
let seatMap: ReadonlyArray<SeatStatus> = []
let cart: ReadonlyArray<Ticket> = []
const orders = new Map<string, Checkout>()

// elements and texts

const $ = (id: string) => document.getElementById(id)!
const h = <Tag extends keyof HTMLElementTagNameMap>(tag: Tag, ...children: Array<Node | string>) => {
  const element = document.createElement(tag)
  element.append(...children)
  return element
}
const complain = (error: Error) => $("problem").textContent = error.message
const button = (content: Node | string, act: () => unknown, className = "") => {
  const onclick = () => {
    $("problem").textContent = ""
    Promise.resolve(act()).catch(complain)
  }
  return Object.assign(h("button", content), { className, onclick })
}
const follow = <A>(store: ActorClient.Store<{ view?: A; error?: Error }>, draw: (view: A) => void) => {
  let hasFailed = false
  return store.subscribe(({ error, view }) => {
    if (error || hasFailed) complain(new Error(error ? "The shop does not answer. We keep trying." : ""))
    hasFailed = error !== undefined
    if (view && !hasFailed) draw(view)
  })
}

const money = (cents: number) => (cents / 100).toLocaleString("en", { style: "currency", currency: "EUR" })
const placeOf = (seat: number) => {
  const row = Math.floor(seat % hall.seatsInSection / hall.seatsInRow)
  return `Section ${sectionOf(seat) + 1}, row ${row + 1}, seat ${seat % hall.seatsInRow + 1}`
}
const listOf = (tickets: ReadonlyArray<Ticket>) =>
  h("ul", ...tickets.map(({ seat, show }) => h("li", programme.get(show)?.title ?? show, h("small", placeOf(seat)))))

// the hall

const ticketAt = (at: number): Ticket => ({ show: shown.show, seat: shown.section * hall.seatsInSection + at })
const isSame = (one: Ticket) => (other: Ticket) => one.show === other.show && one.seat === other.seat

const tabs = new Map(Array.from(programme, ([show, { cents, date, title }]) => {
  const label = h("span", title, h("small", `${date} · ${money(cents)}`))
  return [show, button(label, () => open({ ...shown, show }))]
}))
const sections = Array.from({ length: hall.sections }, (_, section) => {
  const element = button(`${section + 1}`, () => open({ ...shown, section }))
  element.style.setProperty("--side", `${section % 10 - 4.5}`)
  return element
})
const seats = Array.from({ length: hall.seatsInSection }, (_, at) => button("", () => toggle(ticketAt(at))))

let watches: Array<() => void> = []
const open = ({ section, show }: typeof shown) => {
  shown = { section, show }
  for (const stop of watches) stop()
  drawSeats([])
  watches = [
    follow(client.watch(Shows, show, new Vacancies()), drawVacancies),
    follow(client.watch(Shows, show, new SeatMap({ section })), drawSeats)
  ]
  tabs.forEach((tab, id) => tab.ariaPressed = `${id === show}`)
  sections.forEach((element, at) => element.ariaPressed = `${at === section}`)
  $("section").textContent = `Section ${section + 1}`
}

const drawVacancies = (vacancies: ReadonlyArray<number>) => {
  $("free").textContent = `${vacancies.reduce((sum, free) => sum + free).toLocaleString("en")} seats are free`
  vacancies.forEach((free, at) => sections[at]!.style.setProperty("--vacant", `${100 * free / hall.seatsInSection}%`))
}

const drawSeats = (map = seatMap) => {
  seatMap = map
  const owned = [...orders.values()].flatMap(({ reason, tickets }) => reason === undefined ? tickets : [])
  seats.forEach((element, at) => {
    const [ticket, status = ""] = [ticketAt(at), map[at]]
    const isMine = (status === "free" ? cart : owned).some(isSame(ticket))
    const isChosen = cart.some(isSame(ticket))
    element.className = isMine ? `${status} mine` : status
    element.title = `${placeOf(ticket.seat)}: ${status}`
    element.ariaPressed = `${isChosen}`
    element.disabled = status !== "free" && !isChosen
  })
}

// the cart

const toggle = (ticket: Ticket) => {
  if (cart.some(isSame(ticket))) drawCart(cart.filter((other) => !isSame(ticket)(other)))
  else if (cart.length < maxTickets) drawCart([...cart, ticket])
  else complain(new Error(`An order has at most ${maxTickets} tickets.`))
}

const drawCart = (tickets: ReadonlyArray<Ticket>) => {
  cart = tickets
  drawSeats()
  if (cart.length === 0) $("cart").replaceChildren(h("p", "Pick seats for one show or both. You get all or none."))
  else $("cart").replaceChildren(listOf(cart), button(`Reserve for ${money(priceOf(cart))}`, reserve, "primary"))
}

const reserve = () => {
  const [id, tickets] = [`${me}.${crypto.randomUUID()}`, cart]
  drawCart([])
  $("orders").prepend(cardOf(id)) // it shows the order even if the call ends without an answer
  return client.ask(Orders, id, new Place({ tickets }))
}

// the orders

const labels: Record<Checkout["status"], string> = {
  new: "Not placed yet",
  holding: "Reserving…",
  held: "Reserved",
  paying: "Paying…",
  paid: "Paid",
  cancelled: "Cancelled",
  refunding: "Refunding…",
  refunded: "Refunded"
}

const cardOf = (id: string) => {
  const card = h("article")
  const cards = h("select", new Option("Good card", "4242"), new Option("Bad card", "0002"))
  cards.ariaLabel = "Test card"
  const pay = button("Pay", () => client.ask(Orders, id, new Pay({ card: cards.value })), "primary")
  const actions = h("footer", cards, pay, button("Cancel", () => client.tell(Orders, id, new Cancel())))
  follow(client.watch(Orders, id, new Progress()), (order) => {
    const { cents, expiresAt, reason = "", status, tickets } = order
    const note = status === "held" ? `Pay by ${new Date(expiresAt).toLocaleTimeString()}.` : reason
    card.dataset["status"] = status
    card.replaceChildren(h("h3", h("b", labels[status]), money(cents)), h("p", note), listOf(tickets))
    if (status === "held") card.append(actions)
    orders.set(id, order)
    drawSeats()
  })
  return card
}

client.status.subscribe((status) => {
  $("connection").textContent = $("connection").classList.toggle("live", status === "Connected")
    ? "Live"
    : "Connecting…"
})
$("shows").append(...tabs.values())
$("hall").append(...sections)
$("seats").append(...seats)
open(shown)
drawCart([])
client.ask(Customers, me, new RecentOrders()).then((ids) => $("orders").append(...ids.map(cardOf)), complain)
