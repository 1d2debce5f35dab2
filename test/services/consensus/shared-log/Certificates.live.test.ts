/** Certificates that cannot be used are a mistake of the configuration, and not an outage. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Net from "node:net"
import * as Tls from "node:tls"
import * as NatsNetwork from "synod/network/NatsNetwork"
import * as EtcdLog from "synod/services/EtcdLog"
import * as PostgresLog from "synod/services/PostgresLog"
import { authority, loopback, member, stranger } from "../../../network/certificates.js"

/** A server that offers TLS as PostgreSQL does, and says nothing else. Succeeds with its port. */
const listening = Effect.map(
  Effect.acquireRelease(
    Effect.callback<Net.Server>((resume) => {
      const server: Net.Server = Net.createServer((socket) =>
        socket.on("error", () => {}).once("data", () => {
          socket.write("S")
          new Tls.TLSSocket(socket, { isServer: true, ...loopback }).on("error", () => {}).resume()
        })
      ).listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => void server.close())
  ),
  (server) => (server.address() as Net.AddressInfo).port
)

it.live.each([
  { tls: { ca: "ca.pem" }, says: "tls.ca has no certificate" },
  { tls: { ca: authority, cert: "a.pem", key: member.key }, says: "tls.cert has no certificate" },
  { tls: { ca: authority, cert: member.cert, key: member.key.slice(0, 80) }, says: "tls.key has no private key" },
  { tls: { ca: authority, cert: member.cert, key: stranger.key }, says: "tls.key is not the key of the certificate" }
])("a log is refused if $says", ({ says, tls }) =>
  Effect.gen(function*() {
    const port = yield* listening
    const refused = { _tag: "LogRefused", reason: "Configuration" }
    for (const grpc of [true, false]) {
      const error = yield* Effect.flip(
        Layer.build(EtcdLog.layer({ endpoints: `https://127.0.0.1:${port}`, grpc, tls }))
      )
      expect(error).toMatchObject(refused)
      expect(error.message).toContain(says)
    }
    const postgres = PostgresLog.layerConnect({ host: "127.0.0.1", port, username: "app", ssl: tls })
    expect(yield* Effect.flip(Layer.build(postgres))).toMatchObject(refused)
  }))

it.live("an empty authority is refused, and does not stand for those of the machine", () =>
  Effect.gen(function*() {
    const [port, tls] = [yield* listening, { ca: "" }]
    const etcd = EtcdLog.layer({ endpoints: `https://127.0.0.1:${port}`, tls })
    expect((yield* Effect.flip(Layer.build(etcd))).message).toContain("tls.ca has no certificate")
    const nats = NatsNetwork.layer({ node: "a", peers: ["a"], cluster: "c", servers: `nats://127.0.0.1:${port}`, tls })
    expect((yield* Effect.flip(Layer.build(nats))).message).toContain("tls.ca has no certificate")
  }))
