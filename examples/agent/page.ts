/** The page. It draws what it watches, and has no code for retries or reconnection. */
import * as ActorClient from "synod/gateway/ActorClient"
import { Decide, draftOf, limits, Read, Rooms, Say, Stop } from "./shared.ts"
import type { Chat, Email, Line, Turn } from "./shared.ts"

const $ = <Element extends HTMLElement>(id: string) => document.getElementById(id) as Element

/** `append` makes a text node of each string, so nothing that people or the model write becomes markup. */
const h = (tag: string, className: string, ...children: Array<Node | string>) => {
  const element = Object.assign(document.createElement(tag), { className })
  element.append(...children)
  return element
}

const askName = () =>
  new Promise<string>((resolve) => {
    const name = Object.assign($<HTMLInputElement>("name"), { maxLength: limits.name })
    const dialog = $<HTMLDialogElement>("join")
    dialog.addEventListener("close", () => resolve(name.value.trim() || "Guest"))
    dialog.showModal()
  })

fetch("/model").then((response) => response.text()).then((model) => {
  $("model").textContent = model || "Scripted model, no AI"
})

// each tab has its own name, so that you can be two people
const me: string = sessionStorage["name"] ??= await askName()
const client = ActorClient.connect({ url: "/api", token: encodeURIComponent(me) })
const here = client.presence(Rooms, "lobby")
const input = Object.assign($<HTMLTextAreaElement>("input"), { maxLength: limits.post })

const complain = (error: Error & { _tag?: string }) => {
  $("problem").textContent = error._tag === "Busy"
    ? "Somebody was faster. Wait for the agent to finish."
    : error.message
}

const tell = (message: Stop | Decide) => {
  $("problem").textContent = ""
  client.tell(Rooms, "lobby", message).catch(complain)
}

// the conversation

const avatarOf = (user: string) => {
  const letters = Array.from(user)
  const avatar = h("span", "avatar", letters[0]!.toUpperCase())
  avatar.style.setProperty("--hue", `${letters.reduce((hue, letter) => (hue * 31 + letter.codePointAt(0)!) % 360, 0)}`)
  avatar.title = user
  return avatar
}

const fromAgent = (className: string, ...content: Array<Node>) =>
  h("article", `agent ${className}`, h("span", "avatar"), h("div", "", h("h3", "", "Agent"), ...content))

const cardOf = (status: string, { body, subject, to }: Email, ...footer: Array<Node | string>) => {
  const head = h("dl", "", h("dt", "", "To"), h("dd", "", to), h("dt", "", "Subject"), h("dd", "", subject))
  return h("article", `email ${status}`, head, h("p", "", body), h("footer", "", ...footer))
}

const notes = {
  complete: "",
  stopped: "Stopped",
  cut: "The answer was cut short.",
  failed: "The model keeps failing. Please try again later.",
  sent: "Sent. Approved by",
  denied: "Not sent. Denied by",
  unconfirmed: "It may not have been sent. Approved by"
}

const elementOfLine = (line: Line) => {
  if (line._tag === "Email") return cardOf(line.outcome, line.email, `${notes[line.outcome]} ${line.user}`)
  const text = h("p", "text", line.text)
  if (line._tag === "Answer") return fromAgent(line.end, text, h("small", "", notes[line.end]))
  const content = h("div", "", h("h3", "", line.user), text)
  return h("article", line.user === me ? "post own" : "post", avatarOf(line.user), content)
}

const elementOfTurn = (turn: Exclude<Turn, { _tag: "Idle" }>, line: number) => {
  if (turn._tag === "Writing") return fromAgent("writing", h("p", "text"))
  if (turn._tag === "Sending") return cardOf("sending", turn.email, `Sending… Approved by ${turn.user}`)
  const choice = (label: string, className: string, isApproved: boolean) =>
    Object.assign(h("button", className, label), { onclick: () => tell(new Decide({ line, isApproved })) })
  const question = h("b", "", "Send this email?")
  return cardOf("asking", turn.email, question, choice("Deny", "", false), choice("Approve", "primary", true))
}

/** The elements on the page. Each is made once, so that a token disturbs neither a selection nor a click. */
let shown = new Map<string, HTMLElement>()

const drawChat = (chat: Chat) => {
  const { lines, next, turn } = chat
  const wanted = new Map<string, HTMLElement>()
  const show = (number: number, kind: string, make: () => HTMLElement) => {
    const key = `${number} ${kind}`
    if (!shown.has(key)) $("lines").append(Object.assign(make(), { id: `line-${number}` }))
    wanted.set(key, shown.get(key) ?? $("lines").lastElementChild as HTMLElement)
  }
  lines.forEach((line, at) => show(next - lines.length + at, line._tag, () => elementOfLine(line)))
  if (turn._tag !== "Idle") show(next, turn._tag, () => elementOfTurn(turn, next))
  for (const [key, element] of shown) if (!wanted.has(key)) element.remove()
  shown = wanted

  document.querySelector(".writing .text")?.replaceChildren(draftOf(chat))
  input.placeholder = turn._tag === "Asking" ? "Approve or deny first" : "Write to the room"
  $("welcome").hidden = next > 0
  $("stop").hidden = turn._tag !== "Writing"
  $("send").hidden = turn._tag === "Writing"
  $<HTMLButtonElement>("send").disabled = turn._tag !== "Idle"
}

client.watch(Rooms, "lobby", new Read()).subscribe(({ error, view }) => {
  $("outage").hidden = error === undefined
  if (view) drawChat(view)
})

// who is here

here.subscribe(({ entries, error }) => {
  $("unseen").textContent = error ? `We cannot see who is here: ${error.message}` : ""
  const users = new Set(entries.map(({ user }) => user))
  const typists = new Set(entries.filter(({ user, value }) => value.isTyping && user !== me).map(({ user }) => user))
  $("people").replaceChildren(...Array.from(users, avatarOf).slice(0, 4), h("span", "count", `${users.size} here`))
  const names = typists.size > 3 ? "Several people" : new Intl.ListFormat("en").format(typists)
  $("typing").textContent = typists.size === 0 ? "" : `${names} ${typists.size === 1 ? "is" : "are"} typing…`
})

client.status.subscribe((status) => $("offline").hidden = status !== "Disconnected")

// the composer

const showTyping = () => here.set({ isTyping: input.value !== "" && document.activeElement === input })

const say = (text: string) => {
  $("problem").textContent = ""
  client.ask(Rooms, "lobby", new Say({ text })).catch((error) => {
    input.value ||= text
    complain(error)
  })
}

const send = () => {
  const text = input.value.trim()
  if (text === "" || $<HTMLButtonElement>("send").disabled) return
  input.value = ""
  showTyping()
  say(text)
}

for (const event of ["input", "focus", "blur"]) input.addEventListener(event, showTyping)
input.addEventListener("keydown", (event) => {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return
  event.preventDefault()
  send()
})
$("send").addEventListener("click", send)
$("stop").addEventListener("click", () => tell(new Stop()))
for (const button of $("welcome").querySelectorAll("button")) {
  button.addEventListener("click", () => say(button.textContent))
}
showTyping()
