package ringpull.cli;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.Console;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import picocli.CommandLine;
import picocli.CommandLine.IExecutionExceptionHandler;
import picocli.CommandLine.IParameterExceptionHandler;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.UnmatchedArgumentException;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.CommandOutput;
import ringpull.cli.content.AddCommand;
import ringpull.cli.content.ListCommand;
import ringpull.cli.content.RemoveCommand;
import ringpull.cli.content.TagCommand;
import ringpull.cli.content.VerifyCommand;
import ringpull.cli.doctor.DoctorCommand;
import ringpull.cli.inspect.HoldersCommand;
import ringpull.cli.inspect.MembersCommand;
import ringpull.cli.inspect.RingCommand;
import ringpull.cli.inspect.StatusCommand;
import ringpull.cli.inspect.TraceCommand;
import ringpull.cli.join.JoinCommand;
import ringpull.cli.join.LeaveCommand;
import ringpull.cli.join.LocalContainerd;
import ringpull.cli.join.SecretCommand;
import ringpull.cli.maintain.DrainCommand;
import ringpull.cli.maintain.PauseCommand;
import ringpull.cli.maintain.ReloadCommand;
import ringpull.cli.maintain.ResumeCommand;
import ringpull.cli.pki.PkiCommand;
import ringpull.cli.pki.PkiInitCommand;
import ringpull.cli.pki.PkiInspectCommand;
import ringpull.cli.pki.PkiIssueCommand;
import ringpull.cli.pull.MountCommand;
import ringpull.cli.pull.PinCommand;
import ringpull.cli.pull.PullCommand;
import ringpull.cli.pull.UnmountCommand;
import ringpull.cli.pull.UnpinCommand;
import ringpull.cli.service.AwaitDaemonSetCommand;
import ringpull.cli.service.CsiCommand;
import ringpull.cli.service.DaemonCommand;
import ringpull.cli.service.DaemonStarter;
import ringpull.cli.service.HelperCommand;
import ringpull.cli.service.ImporterCommand;
import ringpull.cli.service.Preload;
import ringpull.cli.service.UnpackerCommand;
import ringpull.cli.service.UntaintCommand;
import ringpull.cli.setup.RepairCommand;
import ringpull.cli.setup.RepairContainerdCommand;
import ringpull.cli.setup.SetupCommand;
import ringpull.cli.setup.SetupContainerdCommand;
import ringpull.cli.setup.SetupDockerCommand;
import ringpull.cli.setup.SetupPodmanCommand;
import ringpull.cli.setup.SetupPyxisCommand;
import ringpull.cli.setup.SetupSociCommand;
import ringpull.cli.setup.SetupStargzCommand;
import ringpull.cli.setup.VerifierCheckCommand;
import ringpull.core.config.ConfigException;
import ringpull.core.files.FileProblem;
import ringpull.core.text.Remedy;

/** Runs the command line. Results go to standard output, and errors to standard error. */
public final class CommandLineApp {
    /** What other tools have taught people to type. */
    private static final Map<String, String> ALIASES = Map.of("list", "ls", "version", "--version");

    private CommandLineApp() {}

    /**
     * Runs one command.
     *
     * @param starter runs the daemon
     * @param more additional picocli subcommands from other packages
     * @return the exit code
     */
    public static int run(String[] arguments, DaemonStarter starter, Object... more) {
        PrintWriter out = new PrintWriter(System.out, true, System.out.charset());
        PrintWriter err = new PrintWriter(System.err, true, System.err.charset());
        return run(arguments, starter, new Streams(out, err, isTerminal(), Remedy.isPod(System.getenv())), more);
    }

    /** As above, with other streams. */
    public static int run(String[] arguments, DaemonStarter starter, Streams streams, Object... more) {
        int exitCode = execute(withoutAlias(arguments), starter, streams, more);
        if (streams.out().checkError() && !isPipe()) {
            streams.err()
                    .println("ringpull: cannot write to standard output; check the file or device that it goes to");
            exitCode = ExitCode.FAILED;
        }
        streams.err().flush();
        return exitCode;
    }

    private static String[] withoutAlias(String[] arguments) {
        String[] plain = arguments.clone();
        if (plain.length > 0) {
            plain[0] = ALIASES.getOrDefault(plain[0], plain[0]);
        }
        return plain;
    }

    private static int execute(String[] arguments, DaemonStarter starter, Streams streams, Object... more) {
        if (arguments.length == 1 && (arguments[0].equals("--version") || arguments[0].equals("-V"))) {
            // Scripts and probes call this often, so it returns before picocli is loaded.
            streams.out().println("ringpull " + version());
            return ExitCode.DONE;
        }
        for (String argument : arguments) {
            // Java has replaced bytes that it could not decode, so the argument would name a different file.
            if (argument.indexOf('\uFFFD') >= 0) {
                new CommandOutput(streams.err())
                        .println("ringpull: the argument " + argument + " is not valid "
                                + System.getProperty("native.encoding")
                                + "; rename the file, or set LC_ALL to an installed locale with its encoding");
                return ExitCode.WRONG_USAGE;
            }
        }
        System.setProperty("picocli.disable.closures", "true"); // otherwise picocli searches every jar for Groovy
        return commandLine(arguments, starter, streams, more).execute(arguments);
    }

    /** A write to a pipe fails only if the reader closed it, as {@code head} does. That is not an error. */
    private static boolean isPipe() {
        try {
            return Files.readSymbolicLink(Path.of("/proc/self/fd/1")).toString().startsWith("pipe:")
                    && System.out.checkError();
        } catch (IOException e) {
            return false;
        }
    }

    /** The version of this build. */
    public static String version() {
        return Optional.ofNullable(CommandLineApp.class.getPackage().getImplementationVersion())
                .orElse("development");
    }

    /** Registers only the named command, if there is one: building all of them takes longer than most commands run. */
    private static CommandLine commandLine(String[] arguments, DaemonStarter starter, Streams streams, Object... more) {
        String named = arguments.length == 0 ? "" : arguments[0];
        // Reading the many options of pull takes as long as initializing Netty, so both run at once.
        Optional<Thread> netty = named.equals("pull") ? Optional.of(Preload.netty()) : Optional.empty();
        Map<String, Supplier<Object>> commands = commands(named, starter, streams);
        CommandLine root = new CommandLine(new RingpullCommand());
        root.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, CommandList::render);
        if (commands.containsKey(named)) {
            root.addSubcommand(named, commands.get(named).get());
        } else {
            commands.forEach((name, command) -> root.addSubcommand(name, command.get()));
            List.of(more).forEach(root::addSubcommand);
        }
        return Manual.apply(root)
                .setOut(streams.out())
                .setErr(new CommandOutput(streams.err()))
                .setExecutionStrategy(parsed -> {
                    if (parsed.asCommandLineList().stream().anyMatch(CommandLine::isUsageHelpRequested)
                            && !parsed.expandedArgs().contains("--help")) {
                        ShortHelp.apply(root);
                    }
                    // Help is the program's own text, with line breaks and colors. All other output is filtered.
                    Integer helped = CommandLine.executeHelpRequest(parsed);
                    root.setOut(new CommandOutput(streams.out()));
                    netty.ifPresent(Uninterruptibles::joinUninterruptibly);
                    return helped != null ? helped : new CommandLine.RunLast().execute(parsed);
                })
                .setParameterExceptionHandler(wrongUsage())
                .setExecutionExceptionHandler(failure());
    }

    /** The commands by name. {@link CommandList} assigns each to a group of the help. */
    private static Map<String, Supplier<Object>> commands(String named, DaemonStarter starter, Streams streams) {
        Optional<Thread> netty = named.equals("importer") ? Optional.of(Preload.netty()) : Optional.empty();
        Map<String, Supplier<Object>> commands = new LinkedHashMap<>();
        commands.put("daemon", () -> new DaemonCommand(starter));
        commands.put("join", () -> new JoinCommand(LocalContainerd.Installation.find()));
        commands.put("leave", () -> new LeaveCommand(LocalContainerd.Installation.find()));
        commands.put("status", () -> new StatusCommand(streams.terminal(), streams.pod(), System.getenv()));
        commands.put("members", MembersCommand::new);
        commands.put("ring", RingCommand::new);
        commands.put("holders", HoldersCommand::new);
        commands.put("pull", () -> new PullCommand(streams.terminal(), System.getenv()));
        commands.put("add", () -> new AddCommand(streams.terminal()));
        commands.put("tag", () -> new TagCommand(streams.terminal()));
        commands.put("ls", ListCommand::new);
        commands.put("rm", RemoveCommand::new);
        commands.put("pin", () -> new PinCommand(streams.terminal(), System.getenv()));
        commands.put("unpin", UnpinCommand::new);
        commands.put("mount", () -> new MountCommand(streams.terminal(), System.getenv()));
        commands.put("unmount", UnmountCommand::new);
        commands.put("drain", DrainCommand::new);
        commands.put("pause", PauseCommand::new);
        commands.put("resume", ResumeCommand::new);
        commands.put("reload", ReloadCommand::new);
        commands.put("trace", TraceCommand::new);
        commands.put("verify", VerifyCommand::new);
        commands.put("helper", HelperCommand::new);
        commands.put("unpacker", UnpackerCommand::new);
        commands.put("importer", () -> new ImporterCommand(netty));
        commands.put("csi", () -> new CsiCommand(version()));
        commands.put("untaint", UntaintCommand::new);
        commands.put("await-daemonset", AwaitDaemonSetCommand::new);
        commands.put("train", () -> new TrainCommand(starter));
        commands.put("doctor", () -> new DoctorCommand(streams.pod()));
        commands.put(
                "setup",
                () -> new CommandLine(new SetupCommand())
                        .addSubcommand(new SetupContainerdCommand())
                        .addSubcommand(new SetupDockerCommand())
                        .addSubcommand(new SetupPodmanCommand())
                        .addSubcommand(new SetupPyxisCommand())
                        .addSubcommand(new SetupStargzCommand())
                        .addSubcommand(new SetupSociCommand())
                        .addSubcommand(new VerifierCheckCommand()));
        commands.put("repair", () -> new CommandLine(new RepairCommand()).addSubcommand(new RepairContainerdCommand()));
        commands.put("secret", SecretCommand::new);
        commands.put(
                "pki",
                () -> new CommandLine(new PkiCommand())
                        .addSubcommand(new PkiInitCommand())
                        .addSubcommand(new PkiIssueCommand())
                        .addSubcommand(new PkiInspectCommand()));
        return commands;
    }

    private static IParameterExceptionHandler wrongUsage() {
        return (e, arguments) -> {
            CommandLine command = e.getCommandLine();
            PrintWriter err = command.getErr();
            err.println("ringpull: " + e.getMessage());
            UnmatchedArgumentException.printSuggestions(e, CommandOutput.unfiltered(err));
            err.println("See: " + command.getCommandSpec().qualifiedName() + " --help");
            return ExitCode.WRONG_USAGE;
        };
    }

    private static IExecutionExceptionHandler failure() {
        return (e, command, result) -> {
            int exitCode = e instanceof CommandFailed failed ? failed.exitCode() : ExitCode.FAILED;
            for (String message : messages(e)) {
                command.getErr().println("ringpull: " + message);
            }
            return exitCode;
        };
    }

    private static List<String> messages(Exception e) {
        return switch (e) {
            case ConfigException config -> config.problems();
            case FileSystemException bare
            when bare.getFile() != null ->
                List.of(String.valueOf(
                        FileProblem.reading(Path.of(bare.getFile()), bare).getMessage()));
            default -> List.of(e.getMessage() == null ? e.toString() : e.getMessage());
        };
    }

    private static boolean isTerminal() {
        return Optional.ofNullable(System.console()).map(Console::isTerminal).orElse(false);
    }

    /** Gives every command's help the sections of a manual page. */
    private static final class Manual {
        private static final int WIDTH = 80;

        private Manual() {}

        static CommandLine apply(CommandLine command) {
            command.getCommandSpec().mixinStandardHelpOptions(true).version("ringpull " + CommandLineApp.version());
            UsageMessageSpec usage = command.getCommandSpec().usageMessage();
            usage.width(WIDTH)
                    .synopsisHeading((usage.header().length > 0 ? "%n" : "") + "Synopsis:%n  ")
                    .descriptionHeading("%nDescription:%n")
                    .parameterListHeading("%nArguments:%n")
                    .optionListHeading("%nOptions:%n")
                    .commandListHeading("%nCommands:%n")
                    .exitCodeListHeading("%nExit codes:%n")
                    .exitCodeList(ExitCode.manual())
                    .sortOptions(false)
                    .abbreviateSynopsis(false);
            if (usage.footer().length > 0 && usage.footerHeading().isEmpty()) {
                usage.footerHeading("%nExamples:%n");
            }
            command.getSubcommands().values().forEach(Manual::apply);
            return command;
        }
    }
}
