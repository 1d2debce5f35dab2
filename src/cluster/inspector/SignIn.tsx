import { tokenInLink, tokenPattern } from "./data/token.js"
import { Field, type Fields, focus, submitted } from "./parts/forms.js"
import { Brand, Notice } from "./parts/layout.js"

interface Props {
  readonly refusal: string
  readonly onRefused: (cause: string) => void
  readonly onToken: (token: string) => void
}

/** The link in the log of a node leads to a private file, which a page cannot read. */
const linkWithoutToken =
  "This link has no token. Open it in the address bar of your browser, or enter the token itself."

export const SignIn = ({ onRefused, onToken, refusal }: Props) => {
  const submit = ({ token: field = "" }: Fields) => {
    const text = field.trim()
    const token = /^(https?|file):\/\//.test(text) ? tokenInLink(text) : text
    if (token === null) onRefused(linkWithoutToken)
    else onToken(token)
  }
  return (
    <main class="sign-in">
      <form class="card" onSubmit={submitted(submit)}>
        <Brand />
        <h1>Inspect your actors</h1>
        <p class="quiet">
          Enter a token of this node, or a link that has one. A node that generates its token logs where to find it.
        </p>
        {refusal && <Notice tone="bad">{refusal}</Notice>}
        <Field label="Token">
          <input
            name="token"
            type="password"
            autocomplete="off"
            required
            pattern={`\\s*${tokenPattern}\\s*`}
            ref={focus}
          />
        </Field>
        <button class="primary">Sign in</button>
      </form>
    </main>
  )
}
