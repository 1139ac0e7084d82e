package ringpull.core.files;

import java.util.regex.Pattern;

/** Recognizes the files with a model's weights by their names. */
public final class WeightFiles {
    private static final Pattern NAME =
            Pattern.compile(".*\\.(safetensors|gguf|onnx|pt|pth|ckpt|distcp)|.*model[^/]*\\.bin");

    private WeightFiles() {}

    public static boolean matches(String path) {
        return NAME.matcher(path).matches();
    }
}
