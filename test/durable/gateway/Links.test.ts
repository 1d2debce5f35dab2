import { Buffer } from "node:buffer"
import { Holdings } from "synod/durable/gateway/internal/links/Holdings"
import { Link, pieceLength } from "synod/durable/gateway/internal/links/Link"
import { ReadMeter } from "synod/durable/gateway/internal/rpc/ReadMeter"
import { expect, it } from "vitest"
import { Sender } from "ws"

/** A link whose connection takes one piece at each drain. */
const slow = (holdings, user = "ann") => {
  const write = (piece, isLast) => (link.pieces.push({ piece, isLast }), false)
  const link = Object.assign(new Link({ write, close: (code) => link.code = code }, holdings), { user, pieces: [] })
  return link
}

const drain = (link) => {
  while (link.isBehind && !link.isClosed) link.onDrain()
}

it("writes frames in order, in pieces that split no character, and then finishes", () => {
  const holdings = new Holdings(1e6)
  const [link, faces] = [slow(holdings), "😀".repeat(5_000)]
  for (const frame of [["a"], ["b", faces], ["[", { text: `c${faces}` }, "]"], [{ text: "d" }]]) link.send(frame)
  link.finish()
  link.send(["late"])
  expect([link.pieces.length, link.code]).toEqual([1, undefined])
  drain(link)
  expect(link.pieces.map(({ isLast, piece }) => Buffer.from(piece) + (isLast ? "|" : "")).join(""))
    .toBe(`a|b${faces}|[c${faces}]|d|`)
  expect(Math.max(...link.pieces.map(({ piece }) => piece.length))).toBe(pieceLength)
  expect([link.code, holdings.bytes]).toEqual([1000, 0])
})

it("counts a shared text once, until its last reader has it", () => {
  const [holdings, view] = [new Holdings(150_000), { text: "x".repeat(100_000) }]
  const links = ["ann", "bob", "cy"].map((user) => slow(holdings, user))
  for (const link of links) link.send([view])
  const { bytes } = holdings
  expect(bytes).toBeCloseTo(100_000, -3)
  drain(links[0])
  links[1].close(1000, "")
  expect([holdings.bytes, links[2].code]).toEqual([bytes, undefined])
  drain(links[2])
  expect(holdings.bytes).toBe(0)
})

it("evicts the oldest connections of the user who holds the most", () => {
  const holdings = new Holdings(100_000)
  const links = ["ann", "bob", "bob", "bob", "cy"].map((user) => slow(holdings, user))
  links[0].hold(30_000)
  for (const link of links.slice(1)) link.send(["x".repeat(20_000)])
  expect(links.map(({ code }) => code)).toEqual([undefined, 1013, 1013, undefined, undefined])
  for (const link of links) link.close(1000, "")
  links[0].hold(-30_000)
  expect(holdings.bytes).toBe(0)
})

it("lets a single frame pass that exceeds the limit", () => {
  const link = slow(new Holdings(100))
  link.send(["x".repeat(20_000)])
  expect(link.code).toBeUndefined()
})

const frame = (length, opcode, fin = true) => Sender.frame(Buffer.alloc(length), { opcode, fin, mask: true })

it("measures nothing between two messages, however they are divided", () => {
  const message = Buffer.concat([frame(70_000, 1, false), frame(3, 9), frame(200, 0, false), frame(0, 0)].flat())
  const meter = new ReadMeter()
  for (const step of [1, 7, 65_536]) {
    let least = Infinity
    for (let at = 0; at < message.length; at += step) {
      least = Math.min(least, meter.bytes - at)
      meter.add(message.subarray(at, at + step))
    }
    expect([least, meter.bytes]).toEqual([0, 0])
  }
})
