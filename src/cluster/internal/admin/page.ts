/** The inspector as one document. It holds no data, runs only its own script, and connects only to its own origin. */
import { createHash } from "node:crypto"
import { script, style } from "./bundle.js"

const hashOf = (text: string) => `'sha256-${createHash("sha256").update(text).digest("base64")}'`

const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24" stroke="#5b6cf0">` +
  `<circle cx="12" cy="12" r="9" fill="none" stroke-width="5" pathLength="25" stroke-dasharray="4 1" /></svg>`

export const page = {
  headers: {
    "content-type": "text/html; charset=utf-8",
    "content-security-policy": [
      "default-src 'none'",
      "connect-src 'self'",
      `script-src ${hashOf(script)}`,
      `style-src ${hashOf(style)}`,
      "img-src data:",
      "base-uri 'none'",
      "form-action 'none'",
      "frame-ancestors 'none'",
      "require-trusted-types-for 'script'"
    ].join("; "),
    "cache-control": "no-cache",
    "referrer-policy": "no-referrer",
    "x-content-type-options": "nosniff"
  },
  html: `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Synod inspector</title>
<link rel="icon" href="data:image/svg+xml,${encodeURIComponent(icon)}">
<style>${style}</style>
<script type="module">${script}</script>
<body><noscript>The inspector needs JavaScript.</noscript></body>
</html>
`
}
