/** Errors that differ only in their values have one cause. */
import { causeOf } from "synod/durable/internal/operations/causes"
import { expect, it } from "vitest"

it.each([
  ["no wallet for p-7 (12.50 EUR)", "no wallet for p-1234 (-3 EUR)"],
  [`unknown user "ann"`, `unknown user "Bob Lee"`],
  ["can't find 'ann'\n  at one (a.js:1:2)", "\ncan't find 'bob'\n  at other (b.js:3:4)"],
  ["no mail to ann@example.com", "no mail to bob.lee@example.org"],
  ["no customer cus_NffrFeUfNV2Hib", "no customer cus_AbcdEfghIjklMn"],
  ["lost 0b54e0a1-aaaa-4bbb-8ccc-abcdefabcdef", "lost 7c9e6679-7425-40de-944b-e07fc1f90ae7"],
  [`{"_tag":"Declined","user":"ann","amount":450}`, `{"_tag":"Declined","user":"bob","amount":5}`],
  ["connect ECONNREFUSED 10.0.0.1:5432", "connect ECONNREFUSED 10.0.0.22:5432"]
])("%j and %j have one cause", (one, other) => expect(causeOf(one)).toBe(causeOf(other)))

it.each([
  ["Cannot read properties of undefined (reading 'iban')", "Cannot read properties of undefined (reading 'bic')"],
  ["the bank has answered with HTTP 502", "the bank has answered with HTTP 401"],
  ["503 Service Unavailable", "500 Service Unavailable"],
  [`the activity "debit" keeps failing: down`, `the activity "transfer" keeps failing: down`],
  [`{"_tag":"Declined"}`, `{"_tag":"Expired"}`]
])("%j and %j have two", (one, other) => expect(causeOf(one)).not.toBe(causeOf(other)))

it("a cause is short", () => expect(causeOf("long ".repeat(10_000))).toHaveLength(200))
