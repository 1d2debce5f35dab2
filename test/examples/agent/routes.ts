/** Reads the room `lobby` of examples/agent by each route of docs/reference/gateway.md. */
import { onTestFinished } from "vitest"

/** All that one route has answered so far. */
export interface Reading {
  readonly route: string
  text: string
  hasEnded: boolean
}

/** Reads a response as it arrives, until the test ends. With a body, the request is a `POST`. */
export const overHttp = (url: string, user: string, path: string, headers = {}, body?: object) => {
  const route = `${path} ${JSON.stringify(headers)} ${JSON.stringify(body)}`
  const reading: Reading = { route, text: "", hasEnded: false }
  const controller = new AbortController()
  onTestFinished(() => controller.abort())

  const read = async () => {
    const response = await fetch(`${url}/api/${path}`, {
      headers: { authorization: `Bearer ${user}`, ...headers },
      signal: controller.signal,
      ...body && { method: "POST", body: JSON.stringify(body) }
    })
    for await (const text of response.body!.pipeThrough(new TextDecoderStream())) reading.text += text
  }
  read().catch((error) => reading.text += String(error)).finally(() => reading.hasEnded = true)
  return reading
}

/** Sends one request on a socket of its own. */
const overSocket = (url: string, user: string, tag: string, payload: object) => {
  const reading: Reading = { route: `socket ${tag} ${JSON.stringify(payload)}`, text: "", hasEnded: false }
  const socket = new WebSocket(`${url.replace("http", "ws")}/api/socket`)
  onTestFinished(() => socket.close())
  const send = (message: object) => socket.send(JSON.stringify(message))
  let frame = ""

  socket.addEventListener(
    "open",
    () => send({ _tag: "Request", id: 0, tag: "Hello", payload: { token: user }, version: 2 })
  )
  socket.addEventListener("message", ({ data }) => {
    // a large frame comes in pieces, each after a + or, if it is the last, an =
    frame += data.replace(/^[+=]/, "")
    if (data.startsWith("+")) return
    const text = frame
    frame = ""
    const { _tag, requestId } = JSON.parse(text)
    if (requestId === 0) send({ _tag: "Request", id: 1, tag, payload })
    if (requestId !== 1) return
    reading.text += text
    if (_tag === "Chunk") send({ _tag: "Ack", requestId, length: text.length })
    if (_tag === "Exit") reading.hasEnded = true
  })
  return reading
}

/** Opens all routes of one gateway, and asks for the earliest position wherever a request can name one. */
export const readAll = (url: string, user: string, foreign: { readonly key: string; readonly user: string }) => {
  const http = (path: string, headers = {}, body?: object) => overHttp(url, user, path, headers, body)
  const socket = (tag: string, payload: object) => overSocket(url, user, tag, payload)
  const room = { type: "Room", id: "lobby" }
  const rewound = { "last-event-id": "0" }

  const viewsOf = (tag: string, fields: object) => {
    const message = { ...room, tag, json: JSON.stringify(fields) }
    const query = `fields=${encodeURIComponent(message.json)}`
    return [
      http(`Room/lobby/${tag}`, {}, fields),
      http(`Room/lobby/${tag}?${query}`),
      http("calls", {}, [message]),
      socket("Call", message),
      ...[false, true].flatMap((isIncremental) => [
        http(`Room/lobby/${tag}/watch?${query}&incremental=${isIncremental}`),
        http(`Room/lobby/${tag}/watch?${query}&incremental=${isIncremental}`, rewound),
        http("streams", rewound, [{ ...message, isIncremental }]),
        http("streams?poll=true", rewound, [{ ...message, isIncremental }]),
        socket("Watch", { ...message, isIncremental })
      ])
    ]
  }

  const rewoundWatch = { ...room, tag: "Read", json: "{}", isIncremental: true, after: 0 }
  return {
    views: [...viewsOf("Read", {}), ...viewsOf("History", { page: 0 })],
    events: [
      http("Room/lobby/events"),
      http("Room/lobby/events?after=0"),
      http("Room/lobby/events", rewound),
      http("Room/lobby/events?after=0", { accept: "text/event-stream" }),
      http("streams", {}, [{ ...room, after: 0 }]),
      http("streams?poll=true", {}, [{ ...room, after: 0 }]),
      socket("Events", { ...room, after: 0 })
    ],
    others: [
      http("Room/lobby/Read/watch?incremental=true&after=0"),
      http("streams", {}, [rewoundWatch]),
      socket("Watch", rewoundWatch),
      http("Room/lobby/Read", { "idempotency-key": foreign.key }, {}),
      http("Room/lobby/Read", { "idempotency-key": foreign.key, "synod-user": foreign.user }, {}),
      ...[-1, 1].map((page) => http("Room/lobby/History", {}, { page })),
      ...["Join", "Members", "Generate"].map((tag) => http(`Room/lobby/${tag}`, {}, {})),
      http("user"),
      http("openapi.json")
    ],
    presence: socket("Presence", { ...room, connection: "reader", version: 0 })
  }
}
