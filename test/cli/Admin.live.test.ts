/** `synod admin` against members over HTTP. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { Tokens } from "synod/cluster/http/tokens"
import { authority, loopback, member } from "../network/certificates.js"
import { quiet } from "../services/support.js"
import { eventually, makeCluster, temporaryFolder } from "./cluster.js"
import { call, refusal } from "./support.js"

const admin = (...words: ReadonlyArray<string>) => Effect.promise(() => call(["admin", ...words]))

const widest = (text: string) => Math.max(...text.split("\n").map((line) => line.length))

describe("synod admin", () => {
  it.live(
    "shows the members, adds and removes one, and transfers the leadership",
    () =>
      quiet(Effect.gen(function*() {
        const { peers, start } = yield* makeCluster("abcd")
        const { a, b, c } = peers
        const settings = { peers: { a: a!, b: b!, c: c! } }
        const [first, second, third] = yield* Effect.forEach("abc", (id) => start(id, settings), {
          concurrency: "unbounded"
        })
        yield* first!.store.put("k", "1")
        const endpoints = [first!, second!, third!].flatMap(({ url }) => ["--endpoint", url])

        const shown = yield* admin("status", ...endpoints)
        assert.deepInclude(shown, { status: 0, stderr: "" })
        assert.match(shown.stdout, /^ENDPOINT +NODE +ROLE +TERM +LEADER +COMMITTED +LAG\n/)
        assert.strictEqual(shown.stdout.match(/ leader /g)?.length, 1)
        assert.isAtMost(widest(shown.stdout), 80)
        const { members } = JSON.parse((yield* admin("status", "--json", ...endpoints)).stdout)
        assert.deepEqual(members.map((one: { readonly node: string }) => one.node), ["a", "b", "c"])

        yield* admin("transfer", "b", ...endpoints)
        yield* eventually(Effect.map(second!.store.replica.status, ({ role }) => role === "leader"))
        const listed = yield* admin("members", ...endpoints)
        assert.match(listed.stdout, /\nb +voter +yes +0/)

        assert.match((yield* admin("add", "d", ...endpoints)).stdout, /^d was added/)
        const fourth = yield* start("d", { peers: { a: a!, d: peers["d"]! }, join: true })
        yield* eventually(
          Effect.map(
            fourth.store.replica.status,
            ({ members }) => members.some(({ node, role }) => node === "d" && role === "voter")
          )
        )
        assert.match((yield* admin("remove", "a", ...endpoints)).stdout, /^a was removed/)
        assert.match((yield* admin("remove", "a", "--endpoint", fourth.url)).stdout, /^a was not a member/)
        yield* first!.stop
        const partly = yield* admin("status", ...endpoints)
        assert.strictEqual(partly.status, 1)
        assert.include(partly.stdout, `${first!.url}: nothing listens there`)
        assert.strictEqual(partly.stderr, "synod: 1 of 3 members cannot serve\n")
        // another endpoint answers
        assert.strictEqual((yield* admin("members", ...endpoints)).status, 0)
        assert.deepInclude(yield* admin("transfer", "x", "--endpoint", fourth.url), {
          status: 1,
          stderr: `synod: ${fourth.url}: the members and the leader have not changed: only a voter can lead\n`
        })
      }))
  )

  it.live(
    "uses a token and certificates, and says in one line what is wrong with them",
    () =>
      quiet(Effect.gen(function*() {
        const tokens = [
          { name: "operator", token: "operator-operator", grants: [{ role: "admin" }] },
          { name: "probe", token: "probe-probe-probe", grants: [] }
        ]
        const { start } = yield* makeCluster("a", {
          secrets: {
            certificates: { ...loopback, ca: authority },
            tokens: Result.getOrThrow(Tokens.parse(JSON.stringify(tokens)))
          }
        })
        const { url } = yield* start("a")
        const folder = yield* temporaryFolder
        const file = (name: string, text: string) => {
          writeFileSync(join(folder, name), text)
          return join(folder, name)
        }
        const operator = file("operator", "\ufeffoperator-operator\r\n")
        const probe = file("probe", "probe-probe-probe")
        const secure = [
          "--ca",
          file("ca", loopback.cert),
          "--cert",
          file("cert", member.cert),
          "--key",
          file("key", member.key)
        ]
        const remove = ["remove", "z", "--endpoint", url]
        const said = yield* admin(...remove, ...secure, "--token-file", operator)
        assert.deepInclude(said, { status: 0, stdout: "z was not a member\n" })
        const complaints = [
          [[...secure], "the token is missing or not valid"],
          [[...secure, "--token-file", probe], "the token does not permit this"],
          [["--token-file", operator], "its certificate is not trusted"],
          [[...secure, "--token-file", join(folder, "none")], "no such file"],
          [[...secure, "--token-file", file("words", "two words")], "is not a token"],
          [["--cert", join(folder, "cert")], "--cert and --key belong together"]
        ] as const
        for (const [options, complaint] of complaints) {
          const { status, stderr, stdout } = yield* admin(...remove, ...options)
          assert.strictEqual(stdout, "")
          assert.include([1, 2], status)
          assert.include(stderr, complaint)
          assert.strictEqual(stderr.split("\n").length, 2, stderr)
        }
      }))
  )

  it("refuses invalid usage in one line", async () => {
    assert.include(refusal(await call(["admin", "stats"])), "did you mean status?")
    assert.include(refusal(await call(["admin", "status"])), "--endpoint is missing")
    assert.include(refusal(await call(["admin", "status", "--endpoint", "http://a:1/kv"])), "takes http://host:port")
    assert.include(refusal(await call(["admin", "add", "--endpoint", "a:1"])), "NODE")
  })
})
