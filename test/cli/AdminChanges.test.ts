/** How `synod admin` reports a change that has gone to one endpoint after the other. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import * as HttpClientResponse from "effect/http/HttpClientResponse"
import { changeAtAny } from "synod/cli/internal/admin/connection"
import { statusError, transportError } from "synod/server/client/internal/httpErrors"

const request = HttpClientRequest.get("http://member")
const failed = (code: string) => transportError(request, Object.assign(new Error(), { code }))
const [unsent, cut] = [failed("ECONNREFUSED"), failed("ECONNRESET")]
const noLeader = { _tag: "Unavailable", executed: false, message: "no leader; nothing was executed" }
const busy = { _tag: "AdministrationRefused", executed: false, message: "the members have not changed" }
const unknown = { _tag: "OutcomeUnknown", executed: "unknown", message: "the deadline has passed" }
const ofProxy = (status: number) => statusError(HttpClientResponse.fromWeb(request, new Response(null, { status })))

it.each([
  ["no connection, and then refusals", [unsent, noLeader, busy], "CheckFailed"],
  ["a refusal by a proxy", [ofProxy(404)], "CheckFailed"],
  ["an unknown outcome", [unknown], "Undecided"],
  ["a timeout of a proxy", [ofProxy(504)], "Undecided"],
  ["a cut connection, and then a refusal", [cut, busy], "Undecided"],
  ["a cut connection, and then no leader", [cut, unsent, noLeader], "Undecided"]
])("%s", (_, errors, expected) => {
  const endpoints = errors.map((error, i) => ({ url: `member ${i}`, error }))
  const { _tag, message } = Effect.runSync(Effect.flip(changeAtAny(endpoints, ({ error }) => Effect.fail(error))))
  expect(_tag).toBe(expected)
  if (expected === "Undecided") expect(message).not.toMatch(/nothing was executed|have not changed/)
})
