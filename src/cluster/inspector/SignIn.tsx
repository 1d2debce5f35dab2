import { tokenPattern } from "./data/token.js"
import { Field, focus, submitted } from "./parts/forms.js"
import { Brand, Notice } from "./parts/layout.js"

export const SignIn = ({ onToken, refusal }: { refusal: string; onToken: (token: string) => void }) => (
  <main class="sign-in">
    <form class="card" onSubmit={submitted(({ token = "" }) => onToken(token.trim()))}>
      <Brand />
      <h1>Inspect your actors</h1>
      <p class="quiet">Enter a token of this node. A node that draws its own token prints it at each start.</p>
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
