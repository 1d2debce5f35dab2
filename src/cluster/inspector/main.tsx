/** The inspector, which runs in a browser. It shows each value of the application as text, never as markup. */
import { render } from "preact"
import { App } from "./App.js"

render(<App />, document.body)
