import * as Clock from "effect/Clock"
import { createPrivateKey, X509Certificate } from "node:crypto"
import { mistakeIn, type Texts } from "../../core/internal/certificates.js"

/** Programs without types may give a part as bytes, or as a list. */
const textOf = (part: string | undefined) => part === undefined ? undefined : [part].flat().join("\n")

/** Returns why the option `tls` cannot be used. Parts that are absent are not checked. */
export const tlsProblem = ({ ca, cert, key }: Texts = {}): string | undefined => {
  const texts = { ca: textOf(ca), cert: textOf(cert), key: textOf(key) }
  const mistake = mistakeIn(
    { createPrivateKey, X509Certificate },
    texts,
    Clock.Clock.defaultValue().currentTimeMillisUnsafe()
  )
  return mistake && `tls.${mistake.part} ${mistake.problem}`
}
