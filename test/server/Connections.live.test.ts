/** No connection stays open forever or exceeds the limit, with or without TLS. */
import { afterEach, describe, expect, it } from "@effect/vitest"
import { once } from "node:events"
import type * as Http from "node:http"
import * as Net from "node:net"
import * as Tls from "node:tls"
import type { Timeouts } from "synod/cluster/http/connections"
import { createServer } from "synod/cluster/http/connections"
import { member } from "../network/certificates.js"

/** Longer than a test may take. Only the timeout under test is short. */
const long = 3_600_000
const patient: Timeouts = { handshake: long, headers: long, request: long, idle: long, stall: long, check: 10 }

const ends: Array<() => void> = []
afterEach(() => ends.splice(0).forEach((end) => end()))

const closed = (socket: Net.Socket) =>
  new Promise((resolve) => socket.closed ? resolve(true) : socket.once("close", resolve))

/** Returns what arrives until the connection closes. */
const heard = async (socket: Net.Socket): Promise<string> => {
  let text = ""
  await closed(socket.on("data", (piece) => text += piece))
  return text
}

const get = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"

const start = async (
  isSecure: boolean,
  timeouts: Partial<Timeouts>,
  route: Http.RequestListener = (_, answer) => answer.end()
) => {
  const server = createServer(3, isSecure ? member : undefined, { ...patient, ...timeouts })
  await once(server.on("request", route).listen(0, "127.0.0.1"), "listening")
  ends.push(() => server.close().closeAllConnections())
  const address = { host: "127.0.0.1", port: (server.address() as Net.AddressInfo).port }
  const accepted = async (socket: Net.Socket, event: string) => {
    ends.push(() => socket.destroy())
    socket.on("error", () => {})
    await once(server, event)
    return socket
  }
  const silent = () => accepted(Net.connect(address), "connection")
  const say = async (text: string) => {
    const socket =
      await (isSecure ? accepted(Tls.connect({ ...address, rejectUnauthorized: false }), "secureConnection") : silent())
    socket.write(text)
    return socket
  }
  return { say, server, silent }
}

it("a handshake has a deadline, also if its bytes keep arriving", async () => {
  const { silent } = await start(true, { handshake: 50 })
  const [mute, slow] = [await silent(), await silent()]
  slow.write(Uint8Array.of(22, 3, 1, 63, 255)) // the head of a record of 16,383 bytes
  const timer = setInterval(() => slow.write("\u0001"), 20)
  ends.push(() => clearInterval(timer))
  expect(await Promise.all([heard(mute), heard(slow)])).toEqual(["", ""])
})

describe.each([["HTTP", false], ["HTTPS", true]])("%s", (_, isSecure) => {
  it.each([
    ["nothing", { headers: 50 }, "", 408],
    ["half of its headers", { headers: 50 }, "GET / HTTP/1.1\r\n", 408],
    ["half of its body", { headers: 50, request: 50 }, "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nv", 408],
    ["too long headers", {}, `GET /${"x".repeat(17_000)} HTTP/1.1\r\n`, 431],
    ["no further request", { idle: 50 }, get, 200]
  ])("closes a connection that sends %s", async (_, timeouts, text, status) => {
    const { say } = await start(isSecure, timeouts, (request, answer) => request.resume().on("end", () => answer.end()))
    expect(await heard(await say(text))).toMatch(`HTTP/1.1 ${status} `)
  })

  it("closes a connection that sends only empty lines after an answer", async () => {
    const { say } = await start(isSecure, { idle: 50, headers: 500 })
    const socket = await say(get)
    const timer = setInterval(() => socket.write("\r\n"), 10)
    ends.push(() => clearInterval(timer))
    expect(await heard(socket)).toMatch("HTTP/1.1 200 ")
  })

  it("counts silent connections, and closes them at the end", async () => {
    const { server, silent } = await start(isSecure, {})
    const sockets = [await silent(), await silent(), await silent(), await silent()]
    await heard(sockets[0]!)
    expect(sockets.map((socket) => socket.closed)).toEqual([true, false, false, false])
    server.close().closeAllConnections()
    await once(server, "close")
  })

  it("ends a response that its client does not read, and not one that has nothing to say", async () => {
    const answers: Array<Http.ServerResponse> = []
    const { say, server } = await start(
      isSecure,
      { stall: 50 },
      (_, answer) => void answers.push(answer.writeHead(200))
    )
    for (let i = 0; i < 2; i++) await Promise.all([say(get), once(server, "request")])
    answers[0]!.write("a watch")
    answers[1]!.write(Buffer.alloc(32_000_000))
    await once(answers[1]!, "close")
    expect(answers[0]!.destroyed).toBe(false)
  })

  it("ends a response that waits behind one without an end", async () => {
    const over: Array<Promise<unknown>> = []
    const { say } = await start(isSecure, { stall: 50 }, (_, answer) => {
      over.push(once(answer, "close"))
      answer.write("a stream")
    })
    await heard(await say(get + get))
    expect(await Promise.all(over)).toHaveLength(2)
  })

  it("answers a complete request before it refuses what follows", async () => {
    const { say } = await start(isSecure, {}, (request, answer) => {
      request.resume()
      setImmediate(() => answer.end())
    })
    const text = await heard(await say("PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nv and more\r\n\r\n"))
    expect(text.match(/HTTP\/1.1 \d+/g)).toEqual(["HTTP/1.1 200", "HTTP/1.1 400"])
  })
})
