// Who uses the console. Roles only decide what is shown; the node checks every call.
import { call, hasToken, setToken } from "./api.js";
import { button, note } from "./dom.js";
import { action, field } from "./forms.js";

/** @type {string[]} */
let roles = [];

export async function identify() {
  const overview = await call("console/GetOverview");
  roles = overview.roles;
  return overview;
}

/** @param {"operator" | "producer" | "consumer"} role */
export const may = (role) => roles.includes(role) || roles.includes("operator");

export const signInOrOut = () =>
  hasToken()
    ? button("Sign out", () => {
        setToken("");
        location.reload();
      })
    : action(
        "Sign in",
        "with a token",
        () => [
          note("The token stays in this tab until you sign out or close it."),
          field("Access token", "token", { type: "password", required: "" }),
        ],
        async ({ token }) => {
          setToken(token.trim());
          try {
            if (!(await call("console/GetOverview")).caller.startsWith("token:"))
              throw new Error("This node does not know the token.");
          } catch (error) {
            setToken("");
            throw error;
          }
          location.reload();
        },
      );
