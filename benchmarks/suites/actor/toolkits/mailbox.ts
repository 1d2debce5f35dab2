/** Actors of bare Effect 3 that take from a Mailbox. Effect 4 has none. */
import * as Effect from "effect/Effect"
import * as Mailbox from "effect/Mailbox"
import { type Handlers, loopTellAll, type Message, plainMessages, plainSteps, type Toolkit } from "../Toolkit.js"
import { effectSteps, handle } from "./effect.js"

/** Takes all that is there at once: the faster idiom of a Mailbox. */
const mailboxSpawn =
  (isEffectful: boolean) => async <S>(initial: S, handlers: Handlers<S>): Promise<Mailbox.Mailbox<Message>> => {
    const mailbox = Effect.runSync(Mailbox.make<Message>())
    const handleOne = handle(initial, handlers, isEffectful)
    Effect.runFork(
      Effect.forever(
        Effect.flatMap(mailbox.takeAll, ([messages]) => Effect.forEach(messages, handleOne, { discard: true }))
      )
    )
    return mailbox
  }

export const mailboxPlain = (): Toolkit<Mailbox.Mailbox<Message>> => {
  const tell = (mailbox: Mailbox.Mailbox<Message>, message: Message): unknown => mailbox.unsafeOffer(message)
  return {
    ...plainSteps,
    message: plainMessages,
    spawn: mailboxSpawn(false),
    tell,
    tellAll: loopTellAll(tell),
    inject: tell
  }
}

export const mailboxEffectful = (): Toolkit<Mailbox.Mailbox<Message>, Effect.Effect<unknown>> => ({
  ...effectSteps,
  message: plainMessages,
  spawn: mailboxSpawn(true),
  tell: (mailbox, message) => mailbox.offer(message),
  tellAll: (mailbox, messages) => mailbox.offerAll(messages),
  inject: (mailbox, message) => void mailbox.unsafeOffer(message)
})
