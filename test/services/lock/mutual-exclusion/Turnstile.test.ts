import { expect, it } from "vitest"
import { Turnstile } from "../../../../src/services/lock/internal/mutual-exclusion/Turnstile.js"

it.each(["Waiting", "Inside"])("returns the grant for an earlier process, whose request is %s by now", (_tag) => {
  const asked: Array<string> = []
  const answers: Array<(answer: unknown) => void> = []
  const node = {
    unsafeState: () => ({ inner: { door: { _tag } } }),
    unsafeRequest: (request: { _tag: string }, onAnswer: (answer: unknown) => void) => {
      asked.push(request._tag)
      answers.push(onAnswer)
      return "accepted"
    }
  }
  expect(new Turnstile(node as never).size).toBe(0)
  answers[0]!({ _tag: "Released" })
  answers[1]?.({ _tag: "Granted", token: 7 })
  expect(asked).toEqual(["Leave", "Enter", "Leave"])
})
