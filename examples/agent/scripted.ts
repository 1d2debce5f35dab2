/** A stand-in for a language model. It needs no key and no network, and picks its answer by a word of the last post. */
import { Effect, Layer, Stream } from "effect"
import { LanguageModel, type Prompt, type Response } from "effect/ai"

const greeting = "Hello! I am a script, so I cannot really answer that. I can tell a long story, or send an email " +
  "if one of you approves it. Invite somebody to this room, and you will both see each word arrive."

const story = `Once there was a lighthouse with three keepers, and only one of them could tend the lamp at a time.

They had one rule: nothing had happened until two of them had written it into their logbooks. It made for slow \
evenings, but no ship was ever told two different things.

One night a storm took the keeper at the lamp, in the middle of a sentence. The other two waited a little, as was \
polite. Then one of them climbed the stairs, read the last line on which they agreed, and lit the lamp again.

Out at sea, a captain saw the light blink once. She thought nothing of it, and that was the whole point.`

const email = { to: "team@example.com", subject: "Lunch on Friday", body: "Shall we meet at noon, by the lighthouse?" }

const say = (text: string, ...calls: Array<Response.StreamPartEncoded>): Array<Response.StreamPartEncoded> => [
  ...text.split(/(?<= )/).map((delta) => ({ type: "text-delta" as const, id: "text", delta })),
  ...calls,
  { type: "finish", reason: calls.length > 0 ? "tool-calls" : "stop", usage: { inputTokens: {}, outputTokens: {} } }
]

const replyTo = ({ content }: Prompt.Prompt) => {
  const last = content.at(-1)?.content[0]
  if (typeof last !== "object") return say(greeting)
  if (last.type === "tool-result") {
    return say(
      last.result === "sent" ? "Done. This example only writes the email to its log." : "Then I will leave it."
    )
  }
  const post = last.type === "text" ? last.text.slice(last.text.indexOf(": ")) : "" // without its author
  if (/mail/i.test(post)) {
    return say("Here is a draft. May I send it?", { type: "tool-call", id: "call", name: "send_email", params: email })
  }
  return say(/story/i.test(post) ? story : greeting)
}

export const ScriptedModel = Layer.effect(
  LanguageModel.LanguageModel,
  LanguageModel.make({
    generateText: () => Effect.die("the scripted model only streams"),
    streamText: ({ prompt }) =>
      Stream.fromIterable(replyTo(prompt)).pipe(Stream.rechunk(1), Stream.tap(() => Effect.sleep("70 millis")))
  })
)
