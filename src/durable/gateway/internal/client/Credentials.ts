/** The tokens of a client, in the order in which it has asked for them. All its dialers share them. */
import * as Effect from "effect/Effect"
import type { Setback } from "./setbacks.js"

/** A token, or its successor after a gateway has refused it. Any other new token may belong to another user. */
export interface Credential {
  /** A later credential has a greater number. One that was never the latest has 0. */
  readonly number: number
  token: string | undefined
  /** What a gateway has said of it. */
  user?: Effect.Effect<string, Setback> | undefined
}

export class Credentials {
  latest: Credential = { number: 0, token: undefined }
  /** The user of the latest credential that a gateway has judged. */
  user: string | undefined
  #asks = 0
  #answered = 0

  /** `onOtherUser` gets the next user, or undefined if the next token was refused. */
  constructor(
    private readonly token: (refresh: boolean) => Effect.Effect<string | undefined, Setback>,
    readonly canChange: boolean,
    private readonly onOtherUser: (user: string | undefined) => void
  ) {}

  /** Calls the function `token` at once, because another user may have signed in by the time that the Effect runs. */
  ask(refresh = false): Effect.Effect<Credential, Setback> {
    const number = ++this.#asks
    return Effect.map(this.token(refresh), (token) => {
      const credential = token === this.latest.token ? this.latest : { number, token }
      // promises may settle in any order, and no session opens for a token that is already outdated
      if (number < this.#answered) return credential === this.latest ? credential : { number: 0, token }
      this.#answered = number
      this.latest = credential
      return credential
    })
  }

  /** Replaces a token that a gateway has just refused. */
  renew(credential: Credential): Effect.Effect<void, Setback> {
    return Effect.map(this.token(true), (token) => {
      if (token !== credential.token) credential.user = undefined
      credential.token = token
    })
  }

  /** Notes the user that a gateway has named, or with undefined its refusal. */
  judge(credential: Credential, user: string | undefined): void {
    const [former, isNew] = [this.user, credential.user === undefined]
    if (user !== undefined) credential.user = Effect.succeed(user)
    if (credential !== this.latest) return

    this.user = user ?? former
    if (this.canChange && isNew && former !== undefined && user !== former) this.onOtherUser(user)
  }
}
